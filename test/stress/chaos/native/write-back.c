// Asks the kernel to write ranges of files to their disk, as its own writeback may at any time.
// That flushes nothing, and commits no journal.
//
// Each line of input has an offset, a length and a path, and gets one line of output. The length 0
// means the rest of the file. A file that is gone is left out. The program ends with its input.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

int main() {
  char path[4096];
  long long offset, bytes;
  while (scanf("%lld %lld %4095[^\n]", &offset, &bytes, path) == 3) {
    int file = open(path, O_RDONLY);
    if (file >= 0) {
      sync_file_range(file, offset, bytes, SYNC_FILE_RANGE_WRITE);
      close(file);
    }
    dprintf(STDOUT_FILENO, "written\n");
  }
  return 0;
}
