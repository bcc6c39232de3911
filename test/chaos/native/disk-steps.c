/*
 * Reports the steps by which a process changes what a power cut would leave, and stops the process at one of them. The steps are syncs,
 * synced writes, renames, removals, and the creation of a log file by LevelDB. The library is preloaded, with two variables:
 *
 *   DISK_STEPS_ROOT      the directory whose files count
 *   DISK_STEPS_CONTROL   a directory on another disk, with these files:
 *     aim         read at the start, if it exists: "COUNT before|after STEP"
 *     steps.PID   written: one line for each step, such as "sync data/kv/N.log"; numbers in names stand as N
 *     reached     created when the aimed step comes for the COUNT-th time, just before the process stops itself with SIGSTOP
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The first syncs of kv's log files after a switch of files are steps of their own: the previous file is un-synced then. */
enum { SYNCS_AFTER_SWITCH = 3, TABLE_SYNC_SECONDS = 10, STEP_BYTES = 512 };

static const char *root, *control;
static int steps_fd = -1, aimed_count, kv_logs_created, syncs_since_switch;
static char aimed_side[8], aimed_step[STEP_BYTES];

static int open_control(const char *name, int flags) {
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/%s", control, name);
  return open(path, flags | O_CLOEXEC, 0644);
}

__attribute__((constructor)) static void begin(void) {
  root = getenv("DISK_STEPS_ROOT");
  control = getenv("DISK_STEPS_CONTROL");
  if (root == NULL || control == NULL) return;
  char text[STEP_BYTES] = {0};
  int aim_fd = open_control("aim", O_RDONLY);
  if (aim_fd >= 0) {
    if (read(aim_fd, text, sizeof text - 1) > 0) sscanf(text, "%d %7s %[^\n]", &aimed_count, aimed_side, aimed_step);
    close(aim_fd);
  }
  snprintf(text, sizeof text, "steps.%d", getpid());
  steps_fd = open_control(text, O_WRONLY | O_CREAT | O_APPEND);
}

/* Writes the step's name into `step`, which stays empty for a file that does not count. */
static void name_step(char *step, const char *verb, const char *path) {
  step[0] = 0;
  if (steps_fd < 0 || strncmp(path, root, strlen(root)) != 0) return;
  path += strlen(root);
  char *end = step + sprintf(step, "%s %s", verb, *path == 0 ? "." : "");
  if (*path == '/') path++;
  while (*path != 0 && end < step + STEP_BYTES - 64) {
    size_t hex = strspn(path, "0123456789abcdef"), number = hex >= 8 ? hex : strspn(path, "0123456789");
    *end++ = number > 0 ? 'N' : *path;
    path += number > 0 ? number : 1;
  }
  *end = 0;
  if (strstr(step, "/kv/N.log") == NULL) return;
  if (strcmp(verb, "create") == 0) {
    syncs_since_switch = 0;
    if (++kv_logs_created > 1) strcpy(end, " (a log switch)");
  } else if (strcmp(verb, "sync") == 0 && kv_logs_created > 1) {
    int number = __sync_add_and_fetch(&syncs_since_switch, 1);
    if (number <= SYNCS_AFTER_SWITCH) sprintf(end, " (number %d since a log switch)", number);
  }
}

static void name_step_of(char *step, const char *verb, int fd) {
  char link[32], path[PATH_MAX];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, sizeof path - 1);
  path[length < 0 ? 0 : length] = 0;
  name_step(step, verb, path);
}

static void pass(const char *side, const char *step) {
  if (step[0] == 0) return;
  int error = errno;
  /* A cut at a log switch matters only until the previous log's table is synced. A slow disk keeps that window open. */
  int is_table_sync = strcmp(side, "before") == 0 && strncmp(step, "sync", 4) == 0 && strstr(step, "/kv/N.ldb") != NULL;
  int is_aimed_switch = kv_logs_created > 1 && aimed_count == 1 && strstr(aimed_step, "since a log switch") != NULL;
  if (is_table_sync && is_aimed_switch) sleep(TABLE_SYNC_SECONDS);
  if (strcmp(side, "after") == 0) dprintf(steps_fd, "%s\n", step);
  if (strcmp(side, aimed_side) == 0 && strcmp(step, aimed_step) == 0 && __sync_sub_and_fetch(&aimed_count, 1) == 0) {
    close(open_control("reached", O_WRONLY | O_CREAT));
    raise(SIGSTOP);
  }
  errno = error;
}

/* Defines the C library's function `name` anew. `naming` names the step, and may leave it empty. */
#define STEP(type, name, parameters, arguments, naming)             \
  type name parameters {                                            \
    char step[STEP_BYTES] = "";                                     \
    naming;                                                         \
    pass("before", step);                                           \
    type result = ((type(*) parameters)dlsym(RTLD_NEXT, #name))arguments; \
    pass("after", step);                                            \
    return result;                                                  \
  }

#define NAME_SYNCED_WRITE if ((fcntl(fd, F_GETFL) & O_DSYNC) != 0) name_step_of(step, "synced write to", fd)
#define NAME_LOG_CREATION if (mode[0] == 'w' && strstr(path, ".log") != NULL) name_step(step, "create", path)

STEP(int, fsync, (int fd), (fd), name_step_of(step, "sync", fd))
STEP(int, fdatasync, (int fd), (fd), name_step_of(step, "sync", fd))
STEP(int, rename, (const char *from, const char *to), (from, to), name_step(step, "rename to", to))
STEP(int, unlink, (const char *path), (path), if (access(path, F_OK) == 0) name_step(step, "remove", path))
STEP(ssize_t, pwrite, (int fd, const void *bytes, size_t length, off_t at), (fd, bytes, length, at), NAME_SYNCED_WRITE)
STEP(ssize_t, pwrite64, (int fd, const void *bytes, size_t length, off64_t at), (fd, bytes, length, at), NAME_SYNCED_WRITE)
STEP(FILE *, fopen, (const char *path, const char *mode), (path, mode), NAME_LOG_CREATION)
STEP(FILE *, fopen64, (const char *path, const char *mode), (path, mode), NAME_LOG_CREATION)
