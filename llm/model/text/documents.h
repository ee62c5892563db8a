// Container format for documents that are to be tokenised, independent of their original format. A document is a text
// in pieces, or the messages of a conversation.
//
//   "mycldocs", then records: u8 kind, u32 size, the bytes (little-endian). A message's bytes are its role's size
//   as u32, the role, and the text. DOCUMENT_END closes a document. It has bytes only if the document has pages: the
//   number of its first page, and for each further page its distance in bytes before this record, each as u32.
//
// The reader treats input as untrusted. Pure; any thread.
#ifndef LLM_MODEL_TEXT_DOCUMENTS_H
#define LLM_MODEL_TEXT_DOCUMENTS_H

#include "core/bytes.h"
#include "core/error.h"

enum document_kind { DOCUMENT_TEXT = 1, DOCUMENT_MESSAGE, DOCUMENT_END };
enum { DOCUMENTS_MAGIC = 8, DOCUMENT_HEAD = 5, DOCUMENT_PIECE_MAX = 1 << 30 };
enum { DOCUMENT_FILES_MAX = 4096 };  // files that can be searched together, each by its name

// The role of an assistant's answer that the data marks as bad: later answers follow it, but it isn't learned.
#define DOCUMENT_BAD_ANSWER "assistant, weight 0"
// First line of a text that has no headings but its marked ones, however few: a web page that is searched. To older
// programs it is an empty line.
#define DOCUMENT_ALL_MARKED "\t \t\n"

struct document_piece {
    enum document_kind kind;
    struct slice role;  // role of a message
    struct slice text;
    struct slice pages;  // of DOCUMENT_END
};

// The first bytes of the file.
void documents_begin(uint8_t out[DOCUMENTS_MAGIC]);
// Writes the header of a record with `size` bytes.
void documents_head(uint8_t out[DOCUMENT_HEAD], enum document_kind kind, uint32_t size);

// Opens a reader; MALFORMED unless the file begins with the magic bytes.
CORE_MUST_USE enum core_err documents_open(struct reader *r, struct slice file);
// The next piece; false at the end, or for invalid bytes (r->failed).
bool documents_next(struct reader *r, struct document_piece *piece);
// The page, from 1, of a byte of the document that `end` closes; 0: it has no pages.
uint32_t documents_page(const struct document_piece *end, const uint8_t *at);
// Is the piece a message of this role?
bool documents_has_role(const struct document_piece *piece, const char *role);

#endif
