// Passages: the parts of documents that a search finds. A row of a table, and a question with its answer, is one
// passage; prose is cut into pieces that fit an encoder together with their heading, which may be a question. Pure; any
// thread.
#ifndef LLM_SEARCH_PASSAGES_H
#define LLM_SEARCH_PASSAGES_H

#include <stdbool.h>

#include "core/bytes.h"
#include "core/error.h"

enum { PASSAGE_PROSE = 420, PASSAGE_HEADING = 100, PASSAGES_MAX = 1 << 20 };  // bytes, bytes, passages

// Rules of cutting. A receipt names passages by their numbers, so each cutting stays as it is.
enum passage_cutting {
    CUTTING_1_0 = 1,    // of mycel 1.0
    CUTTING_SENTENCES,  // at sentences of any script, and only at marked headings where a text has some
    CUTTING_NEWEST = CUTTING_SENTENCES,
};

// All slices point into the documents' bytes, which must outlive them.
struct passage {
    struct slice question;  // empty: prose
    struct slice heading;   // of prose; empty: none
    struct slice text;      // the answer, prose, or a table's row (table_rows.h)
    struct slice columns;   // of a table's row: the line with their names; empty: none
    struct slice header;    // .. or a line that may have them, and is a passage itself; empty: none
    uint32_t page;          // of a PDF, from 1; 0: none
    bool continues;         // it is a later piece of the prose below its heading
    bool cells;             // `text` is a table's row
    uint32_t source;        // number of the file
    uint32_t row;           // document in the file, from 1: a table's row
};

struct passages {
    struct passage *items;
    uint32_t count, capacity;
    bool full;  // the documents have more than PASSAGES_MAX
};

// Adds the passages of a file in the format of llm/model/text/documents.h. MALFORMED, NO_MEMORY; `p` can be freed, too.
CORE_MUST_USE enum core_err passages_add(struct passages *p, struct slice documents, uint32_t source,
                                         enum passage_cutting cutting);
void passages_trim(struct passages *p);  // frees the room for more
void passages_free(struct passages *p);
// Writes the text as a person reads it, without the question or heading, into `room` bytes at most. Returns the size.
size_t passage_text(const struct passage *p, uint8_t *out, size_t room);
size_t passage_text_size(const struct passage *p);  // room for all of it
enum { PASSAGE_SUBJECT = PASSAGE_HEADING + 2 + PASSAGE_PROSE };
// The text by which an encoder finds a passage: its question and answer, or heading and prose, cut between two
// characters. Of a table's row only the cells, since heading and names would make all rows alike. `out` holds
// PASSAGE_SUBJECT bytes. Returns the size.
size_t passage_subject(const struct passage *p, uint8_t *out);
// The text that a cross-encoder reads with a question: the same behind `name`, which may be empty, but a table's row
// with its heading and its columns' names.
size_t passage_statement(const struct passage *p, struct slice name, uint8_t *out);

#endif
