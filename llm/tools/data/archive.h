// Zip archive of an office document, read as a stream and within limits, since a few bytes can unpack to terabytes. One
// thread.
#ifndef LLM_TOOLS_DATA_ARCHIVE_H
#define LLM_TOOLS_DATA_ARCHIVE_H

#include <stdbool.h>

#include "core/bytes.h"
#include "core/error.h"

enum {
    ARCHIVE_UNPACKED_MAX = 200 << 20,  // bytes of all entries that are read
    ARCHIVE_SECONDS = 60,
    ARCHIVE_WHY = 256
};

struct archive {
    struct zip *zip;
    struct archive_entry *entries;  // by name
    size_t entry_count;
    uint64_t left;       // bytes that may still be unpacked
    uint64_t until;      // the monotonic clock's second at which reading ends
    enum core_err stop;  // error of the reader of its entries (markup_stop)
    char why[ARCHIVE_WHY];
};

// Gets an entry's next bytes. An error ends the reading.
typedef enum core_err (*archive_take)(void *context, struct slice bytes);

// Takes over `fd`, a file that can be read at any position. MALFORMED, TOO_LARGE, NO_MEMORY with the reason in
// `why`.
CORE_MUST_USE enum core_err archive_open(struct archive *a, int fd);
void archive_close(struct archive *a);
// Names are compared as Office does: in any case, with either slash, and with or without %20 for a space.
bool archive_holds(const struct archive *a, const char *name);
// NOT_FOUND; TOO_LARGE, TIMED_OUT, MALFORMED with `why`; INTERRUPTED; or the error of `take`.
CORE_MUST_USE enum core_err archive_read(struct archive *a, const char *name, archive_take take, void *context);
// Counts bytes that the document doesn't hold but asks for, such as repeated rows. TOO_LARGE with `why`.
CORE_MUST_USE enum core_err archive_spend(struct archive *a, uint64_t size);

#endif
