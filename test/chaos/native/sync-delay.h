/*
 * The file that SYNC_FAULTS names has four 32-bit words, and is mapped and shared with whoever controls the syncs:
 *   0  whether syncs fail with EIO    1  milliseconds before each; -1 for a disk that hangs    2  how many have failed    3  how many there were
 */
#include <stdint.h>
#include <time.h>

enum { FAILS, DELAY_MS, FAILED, CALLED, WORDS };

/* Waits for as long as the word says. A change of the word counts at once, so that a disk which hangs can come back. */
static void await_delay(volatile const int32_t *delay_ms) {
  const int64_t most_step_ms = 20;
  for (int64_t waited_ms = 0;;) {
    int32_t wanted_ms = *delay_ms;
    int64_t left_ms = wanted_ms < 0 ? most_step_ms : wanted_ms - waited_ms;
    if (left_ms <= 0) return;
    int64_t step_ms = left_ms < most_step_ms ? left_ms : most_step_ms;
    struct timespec step = {0, step_ms * 1000000L};
    if (nanosleep(&step, NULL) == 0) waited_ms += step_ms;
  }
}
