// Temporary file for collected texts, of documents (llm/model/text/documents.h) or of plain text. One thread.
#ifndef LLM_TOOLS_DATA_WRITTEN_H
#define LLM_TOOLS_DATA_WRITTEN_H

#include "llm/model/text/documents.h"

enum { WRITTEN_BUFFER = 1 << 18 };

struct written {
    int fd;  // -1: closed
    bool plain;
    uint64_t size;      // bytes in the file, including buffered ones
    bool open;          // a document is open
    uint8_t last;       // last byte of plain text
    enum core_err err;  // first error, with errno in `number`
    int number;
    uint64_t piece;  // position of the record that written_more extends; 0: none
    // The pages of the next document that ends: the first one, from 1, or 0; and where in its text further ones begin.
    uint32_t page, further;
    const uint32_t *starts;
    size_t used;
    uint8_t buffer[WRITTEN_BUFFER];
};

// A position between documents to which the file can be reset.
struct written_mark {
    uint64_t size;
    uint8_t last;
};

// Creates the file in $TMPDIR, /var/tmp or /tmp; or appends to the open file `onto`, which it takes over. IO with
// errno.
CORE_MUST_USE enum core_err written_open(struct written *w, bool plain, int onto);
void written_text(struct written *w, struct slice text);
// The same within one piece, which the search can cut where it likes.
void written_more(struct written *w, struct slice text);
void written_message(struct written *w, struct slice role, struct slice text);
// Ends a document. `line`: adds a newline to plain text without one.
void written_end(struct written *w, bool line);
struct written_mark written_here(struct written *w);
void written_back(struct written *w, struct written_mark mark);
// The file, from its start; the caller closes it. -1 with w->err.
int written_take(struct written *w);
void written_close(struct written *w);

#endif
