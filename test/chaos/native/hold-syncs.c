/*
 * Runs a program whose syncs can be made slow, as sync-faults.c does it for a library's callers. This is for programs such as etcd, which
 * make their system calls themselves. The kernel reports each fsync and fdatasync to a second process, which lets the call go on after the
 * delay that word 1 of the file SYNC_FAULTS has. The program keeps this process's id. Source: seccomp_unotify(2), Linux 5.5 and later.
 *
 * usage: hold-syncs [PROGRAM [ARGUMENT ...]]; without a program it only tells, by its exit code, whether the kernel allows this.
 */
#define _GNU_SOURCE
#include "sync-delay.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static volatile int32_t *control;
static int listener;

static void fail(const char *what) {
  perror(what);
  exit(1);
}

static int listen_to_syncs(void) {
  struct sock_filter steps[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
  };
  struct sock_fprog filter = {sizeof steps / sizeof *steps, steps};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return -1;
  return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &filter);
}

/* Lets one sync go on in time. The answer fails if the caller has ended meanwhile, which is harmless. */
static void *release(void *argument) {
  struct seccomp_notif *call = argument;
  await_delay(&control[DELAY_MS]);
  struct seccomp_notif_resp answer = {.id = call->id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
  free(call);
  return NULL;
}

static void supervise(pid_t program) {
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != program) exit(1);
  for (;;) {
    struct seccomp_notif *call = calloc(1, sizeof *call);
    pthread_t thread;
    if (call == NULL) fail("calloc");
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, call) != 0) {
      if (errno != EINTR && errno != ENOENT) fail("receiving a sync");
      free(call);
    } else if (pthread_create(&thread, NULL, release, call) == 0) {
      pthread_detach(thread);
    } else {
      release(call);
    }
  }
}

int main(int count, char **arguments) {
  listener = listen_to_syncs();
  if (listener < 0) fail("seccomp");
  if (count < 2) return 0;
  const char *path = getenv("SYNC_FAULTS");
  int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  void *mapped = mmap(NULL, WORDS * sizeof(int32_t), PROT_READ, MAP_SHARED, fd, 0);
  if (mapped == MAP_FAILED) fail("SYNC_FAULTS");
  control = mapped;
  pid_t program = getpid();
  pid_t supervisor = fork();
  if (supervisor < 0) fail("fork");
  if (supervisor == 0) supervise(program);
  execvp(arguments[1], arguments + 1);
  fail(arguments[1]);
}
