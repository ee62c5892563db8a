// Complete reads and writes of files and pipes: each function repeats the system call until all bytes are transferred.
// NO_SPACE, IO .. Any thread.
#ifndef CORE_FILE_H
#define CORE_FILE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "core/bytes.h"
#include "core/error.h"

CORE_MUST_USE enum core_err file_write(int fd, struct slice data);  // at the file's current position
CORE_MUST_USE enum core_err file_write_at(int fd, struct slice data, uint64_t offset);
CORE_MUST_USE enum core_err file_read_at(int fd, uint8_t *data, size_t size,
                                         uint64_t offset);  // TRUNCATED: the file is shorter
// Copies the first `size` bytes of a file into an empty one. Where the file system can, both share their blocks.
// TRUNCATED: the file is shorter; INTERRUPTED: `cancelled` (or NULL) is set.
CORE_MUST_USE enum core_err file_copy(int from, uint64_t size, int to, const _Atomic bool *cancelled);
// Starts writing these bytes to the disk, so that a later fsync has little left to do. Doesn't wait, and guarantees
// nothing.
void file_write_out(int fd, uint64_t offset, uint64_t size);
// Closes the descriptors from `first` to `last`. Linux before 5.9 has no system call for this, and glibc before 2.34 no
// function.
void file_close_range(unsigned first, unsigned last);
// Tells whether a file or folder is mounted at `path`, which isn't followed. Linux before 5.8 always says no.
bool file_is_mounted(const char *path);

#endif
