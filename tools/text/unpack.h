// Reads a file and decompresses gzip and zstd, which it recognises by the first bytes. Uses constant memory, except for
// zstd files that need more (`zstd --long`): these may use the machine's free memory. One thread.
#ifndef TOOLS_TEXT_UNPACK_H
#define TOOLS_TEXT_UNPACK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"

struct unpack;

// `fd` stays the caller's. `raw`: without decompression. NO_MEMORY, IO with errno.
CORE_MUST_USE enum core_err unpack_open(struct unpack **out, int fd, bool raw);
void unpack_close(struct unpack *u);
// Up to `size` bytes; *got 0 at the end. IO with errno; TRUNCATED, MALFORMED: the compressed data is corrupt;
// NO_MEMORY: decompression needs more than the machine's free memory.
CORE_MUST_USE enum core_err unpack_read(struct unpack *u, uint8_t *out, size_t size, size_t *got);

// Copies `head` and the rest of `u`, which may be NULL, to an unnamed file. -1 with *err: TOO_LARGE above `most`.
int unpack_whole(struct unpack *u, struct slice head, uint64_t most, enum core_err *err);
// The reason and a remedy for an error of these functions. `number`: its errno.
const char *unpack_why(enum core_err err, int number);

#endif
