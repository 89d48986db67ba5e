// Imitates a disk with a volatile write cache: serves one file from memory through FUSE, for a loop
// device.
// usage: volatile-disk FILE NUMBER BYTES, with the file of the mains switch as descriptor 3
//
// A write is durable once a later flush is answered. Without power, the disk holds back that
// answer, so that nobody takes a lost write for durable. Each line of input gets one of output:
//   drain                      answers flushes in vain, so that killed processes can end
//   restore SEED SECTOR SHARE  keeps this share of the sectors that the cache had when the power
//                              failed, and prints how many sectors it has kept and lost
//
// When its input ends, the disk drains until the kernel releases the file, and then ends too.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

constexpr int MAINS_DESCRIPTOR = 3;
constexpr int TRANSFER_BYTES_MAX = 1 << 20;
constexpr int CACHED_WRITES_MAX = 1 << 20;
constexpr int SUPERBLOCK_BYTES = 4096;
constexpr double IDLE_SECONDS = 0.5;
#define EXT4_JOURNAL_MAGIC "\xc0\x3b\x39\x98"
#define XFS_JOURNAL_MAGIC "\xfe\xed\xba\xbe"

// All disks map this, and support/power/mains.ts writes it. The masks have a bit for each disk.
struct mains {
  uint32_t off;
  // The disk `counter` turns the `victims` off during its flush number `countdown`.
  uint32_t victims, counter, only_journal, countdown;
};

// The image has all writes. The cache has the bytes that each unflushed write has replaced.
struct cached_write {
  uint64_t offset;
  uint32_t bytes;
  char *content;
};

static volatile struct mains *mains;
static struct cached_write cache[CACHED_WRITES_MAX];
static char *image;
static uint64_t image_bytes;
static unsigned number;
static int fuse, cached, cached_at_cut;
static bool has_power = true, is_draining, has_journal_write;

// The kernel sends one flush at a time. The id is 0 if none is waiting.
static struct {
  uint64_t id;
  double due;
  int covered_writes;
} flush;

static double now() {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static void reply(uint64_t id, int error, void *body, size_t bytes) {
  struct fuse_out_header header = {sizeof header + bytes, -error, id};
  struct iovec parts[] = {{&header, sizeof header}, {body, bytes}};
  if (writev(fuse, parts, 2) < 0) perror("reply");
}

static void forget_oldest_writes(int count) {
  for (int i = 0; i < count; i++) free(cache[i].content);
  cached -= count;
  memmove(cache, cache + count, cached * sizeof *cache);
}

// Afterwards, the image has only the durable writes, and the cache has what the others wrote.
static void undo_cached_writes() {
  static char written[TRANSFER_BYTES_MAX];
  for (int i = cached - 1; i >= 0; i--) {
    memcpy(written, image + cache[i].offset, cache[i].bytes);
    memcpy(image + cache[i].offset, cache[i].content, cache[i].bytes);
    memcpy(cache[i].content, written, cache[i].bytes);
  }
}

static void restore_power(int sector_bytes, double share) {
  int kept = 0, lost = 0;
  undo_cached_writes();
  for (int i = 0; i < cached_at_cut; i++) {
    uint64_t end = cache[i].offset + cache[i].bytes;
    for (uint64_t at = cache[i].offset, next; at < end; at = next) {
      // No journal protects the superblock, so the file systems rely on it not being torn.
      next = at < SUPERBLOCK_BYTES ? SUPERBLOCK_BYTES : (at / sector_bytes + 1) * sector_bytes;
      if (next > end) next = end;
      if (drand48() < share) {
        memcpy(image + at, cache[i].content + (at - cache[i].offset), next - at);
        kept++;
      } else {
        lost++;
      }
    }
  }
  forget_oldest_writes(cached);
  has_power = true;
  is_draining = false;
  dprintf(STDOUT_FILENO, "%d %d\n", kept, lost);
}

static void take_write(uint64_t id, struct fuse_write_in *in) {
  char *content = (char *)(in + 1), *replaced = malloc(in->size);
  if (replaced == nullptr || cached == CACHED_WRITES_MAX) {
    fputs("the cache of the disk is full\n", stderr);
    exit(1);
  }
  memcpy(replaced, image + in->offset, in->size);
  cache[cached++] = (struct cached_write){in->offset, in->size, replaced};
  memcpy(image + in->offset, content, in->size);
  if (memcmp(content, EXT4_JOURNAL_MAGIC, 4) == 0 || memcmp(content, XFS_JOURNAL_MAGIC, 4) == 0) {
    has_journal_write = true;
  }
  struct fuse_write_out written = {in->size};
  reply(id, 0, &written, sizeof written);
}

static void take_flush(uint64_t id) {
  bool counts = mains->countdown > 0 && mains->counter == number && (has_journal_write || !mains->only_journal);
  if (counts && __sync_sub_and_fetch(&mains->countdown, 1) == 0) __sync_fetch_and_or(&mains->off, mains->victims);
  has_journal_write = false;
  flush.id = id;
  flush.covered_writes = cached;
  // A flush takes from 0.2 to 2.2 ms, so that the power can fail while it is under way.
  flush.due = now() + 0.0002 + drand48() * drand48() * 0.002;
}

// Returns the seconds until there may be something to answer.
static double answer_due_flush() {
  if (flush.id == 0 || (!has_power && !is_draining)) return IDLE_SECONDS;
  if (has_power) {
    double wait = flush.due - now();
    if (wait > 0) return wait;
    forget_oldest_writes(flush.covered_writes);
  }
  reply(flush.id, 0, nullptr, 0);
  flush.id = 0;
  return IDLE_SECONDS;
}

static bool take_request() {
  static char message[TRANSFER_BYTES_MAX + 8192];
  static struct fuse_open_out opened = {.open_flags = FOPEN_DIRECT_IO};
  static struct fuse_init_out features = {
      .major = 7,
      .minor = 31,
      .flags = FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
      .max_background = 1024,
      .congestion_threshold = 1024,
      .max_write = TRANSFER_BYTES_MAX,
      .max_pages = TRANSFER_BYTES_MAX / 4096,
  };
  struct fuse_attr_out attributes = {
      .attr_valid = 9999,
      .attr = {.ino = 1, .size = image_bytes, .mode = S_IFREG | 0600, .nlink = 1},
  };
  if (read(fuse, message, sizeof message) < 0) return false;
  struct fuse_in_header *header = (void *)message;
  // A read's arguments begin like those of a write.
  struct fuse_write_in *in = (void *)(header + 1);
  uint64_t id = header->unique;
  int code = header->opcode;
  if (code == FUSE_READ) reply(id, 0, image + in->offset, in->size);
  else if (code == FUSE_WRITE) take_write(id, in);
  else if (code == FUSE_FSYNC) take_flush(id);
  else if (code == FUSE_INIT) reply(id, 0, &features, sizeof features);
  else if (code == FUSE_GETATTR) reply(id, 0, &attributes, sizeof attributes);
  else if (code == FUSE_OPEN) reply(id, 0, &opened, sizeof opened);
  else if (code != FUSE_FORGET && code != FUSE_INTERRUPT) reply(id, ENOSYS, nullptr, 0);
  return true;
}

// The next line is sent only after the answer, so no line waits in the buffer of `stdin`.
static bool take_command() {
  char line[128];
  long seed;
  int sector_bytes;
  double share;
  bool has_line = fgets(line, sizeof line, stdin) != nullptr;
  if (has_line && sscanf(line, "restore %ld %d %lf", &seed, &sector_bytes, &share) == 3) {
    srand48(seed);
    restore_power(sector_bytes, share);
  } else {
    is_draining = true;
    if (has_line) dprintf(STDOUT_FILENO, "draining\n");
  }
  return has_line;
}

static bool mount_image(const char *file) {
  char options[128];
  image = mmap(nullptr, image_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  mains = mmap(nullptr, sizeof *mains, PROT_READ | PROT_WRITE, MAP_SHARED, MAINS_DESCRIPTOR, 0);
  fuse = open("/dev/fuse", O_RDWR);
  snprintf(options, sizeof options, "fd=%d,rootmode=100000,user_id=0,group_id=0", fuse);
  return image != MAP_FAILED && mains != MAP_FAILED && mount("volatile-disk", file, "fuse", 0, options) == 0;
}

int main(int count, char **arguments) {
  if (count != 4) return 2;
  number = atoi(arguments[2]);
  image_bytes = atoll(arguments[3]);
  if (!mount_image(arguments[1])) {
    perror("cannot mount the disk");
    return 1;
  }
  // The disk must outlive a test that was killed, until its file system is unmounted.
  signal(SIGPIPE, SIG_IGN);
  // A real disk does not wait for this machine's processors.
  setpriority(PRIO_PROCESS, 0, -10);
  dprintf(STDOUT_FILENO, "ready\n");
  struct pollfd inputs[] = {{fuse, POLLIN}, {STDIN_FILENO, POLLIN}};
  for (double wait = IDLE_SECONDS;; wait = answer_due_flush()) {
    ppoll(inputs, 2, &(struct timespec){0, wait * 1e9}, nullptr);
    if (has_power && (mains->off >> number & 1)) {
      has_power = false;
      cached_at_cut = cached;
    }
    if (inputs[1].revents != 0 && !take_command()) inputs[1].fd = -1;
    if (inputs[0].revents != 0 && !take_request()) return 0;
  }
}
