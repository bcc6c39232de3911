/*
 * Makes synced writes slow or failing, for a process that has this library preloaded: fsync, fdatasync, and writes to files that were
 * opened so that each write is durable when it returns. What to do is in a file that sync-delay.h describes.
 */
#define _GNU_SOURCE
#include "sync-delay.h"
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static volatile int32_t *control;

__attribute__((constructor)) static void map_control(void) {
  const char *path = getenv("SYNC_FAULTS");
  if (path == NULL) return;
  int fd = open(path, O_RDWR | O_CLOEXEC);
  if (fd < 0) return;
  void *mapped = mmap(NULL, WORDS * sizeof(int32_t), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  close(fd);
  if (mapped != MAP_FAILED) control = mapped;
}

/* Takes as long as it should; returns whether the sync is to fail. */
static int disturb(void) {
  if (control == NULL) return 0;
  __sync_fetch_and_add(&control[CALLED], 1);
  await_delay(&control[DELAY_MS]);
  if (!control[FAILS]) return 0;
  __sync_fetch_and_add(&control[FAILED], 1);
  errno = EIO;
  return 1;
}

static int faulty_sync(const char *name, int fd) {
  int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, name);
  return disturb() ? -1 : real(fd);
}

static int is_durable(int fd) {
  int flags = control == NULL ? -1 : fcntl(fd, F_GETFL);
  return flags != -1 && (flags & O_DSYNC) != 0;
}

static ssize_t faulty_write(const char *name, int fd, const void *bytes, size_t length, off64_t position) {
  typedef ssize_t write_at(int, const void *, size_t, off64_t);
  write_at *real = (write_at *)dlsym(RTLD_NEXT, name);
  return is_durable(fd) && disturb() ? -1 : real(fd, bytes, length, position);
}

int fsync(int fd) { return faulty_sync("fsync", fd); }

int fdatasync(int fd) { return faulty_sync("fdatasync", fd); }

ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t position) {
  return faulty_write("pwrite64", fd, bytes, length, position);
}

/* Where positions have 64 bits anyway, both names stand for the same call. */
#if __SIZEOF_LONG__ == 8
ssize_t pwrite(int fd, const void *bytes, size_t length, off_t position) {
  return faulty_write("pwrite", fd, bytes, length, position);
}
#endif
