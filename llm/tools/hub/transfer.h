// HTTP transfers from the hub by libcurl, which is loaded only when a command names a model there. The token is sent
// only to the hub's own address. One thread.
//
//   HF_ENDPOINT   another hub than https://huggingface.co
//
// After errors of a busy hub (429, 5xx), a request is repeated up to four times: at the time that the hub gives, or
// after 1, 2, 4 and 8 seconds.
#ifndef LLM_TOOLS_HUB_TRANSFER_H
#define LLM_TOOLS_HUB_TRANSFER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"

enum { TRANSFER_WHY_SIZE = 300, TRANSFER_URL_SIZE = 4096 };

struct transfer;
struct output;

// NOT_FOUND where libcurl isn't installed. `told`: output for the note that the hub is busy.
CORE_MUST_USE enum core_err transfer_open(struct transfer **out, const struct output *told,
                                          char why[TRANSFER_WHY_SIZE]);
void transfer_close(struct transfer *t);

// The hub's address.
const char *transfer_endpoint(const struct transfer *t);

// Downloads `path` as a text of at most `most` bytes with a final NUL; the caller frees it. Errors of reply_error,
// INTERRUPTED, MALFORMED, each with `why`.
CORE_MUST_USE enum core_err transfer_text(struct transfer *t, const char *path, size_t most, char **out,
                                          char why[TRANSFER_WHY_SIZE]);

// Path of the next page of the last list; "" at its end.
const char *transfer_next(const struct transfer *t);

// Called with the number of bytes already downloaded.
typedef void transfer_told(void *context, uint64_t bytes);
// Downloads the rest of a file of `size` bytes, and appends it to `path`. Further errors: NO_SPACE, IO.
CORE_MUST_USE enum core_err transfer_file(struct transfer *t, const char *from, const char *path, uint64_t size,
                                          transfer_told *told, void *context, char why[TRANSFER_WHY_SIZE]);

#endif
