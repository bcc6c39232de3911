/*
 * stop-ext4 keep-journal|drop-journal MOUNT-POINT...
 *
 * Stops ext4 file systems as a power cut would: nothing more reaches their devices, and cached data are not written. With keep-journal
 * the journal is committed first, so that names and sizes are newer than the data. Only file systems on loop devices are touched.
 */
#include <fcntl.h>
#include <linux/major.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

/* EXT4_IOC_SHUTDOWN and its flags; older kernel headers do not export them. */
#define SHUTDOWN _IOR('X', 125, uint32_t)
enum { FLUSH_JOURNAL = 1, FLUSH_NOTHING = 2, ROOT_INODE = 2 };

int main(int count, char **arguments) {
  uint32_t how = count > 1 && strcmp(arguments[1], "keep-journal") == 0 ? FLUSH_JOURNAL : FLUSH_NOTHING;
  for (int at = 2; at < count; at++) {
    struct stat found;
    int fd = open(arguments[at], O_RDONLY | O_DIRECTORY);
    if (fd < 0 || fstat(fd, &found) != 0 || major(found.st_dev) != LOOP_MAJOR || found.st_ino != ROOT_INODE) {
      fprintf(stderr, "%s is not the root of a file system on a loop device\n", arguments[at]);
      return 1;
    }
    if (ioctl(fd, SHUTDOWN, &how) != 0) {
      perror(arguments[at]);
      return 1;
    }
  }
  return 0;
}
