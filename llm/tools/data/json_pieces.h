// Streaming reader for the objects of a large JSON file: those of the top-level list, or of lists named "data",
// "examples", "messages", "conversations" or as the wanted split in it. It stores only one object at a time, so it
// needs memory for the largest. One thread.
#ifndef LLM_TOOLS_DATA_JSON_PIECES_H
#define LLM_TOOLS_DATA_JSON_PIECES_H

#include <stdbool.h>

#include "tools/text/text_buffer.h"

struct pieces {
    const char *split;   // such as "train"; NULL: none
    size_t depth, list;  // open brackets; depth of the list whose objects are returned, 0: none
    bool records, quoted, escaped;
    char word[20];  // last string outside the objects
    size_t word_size;
    uint64_t line;  // of the file, from 0
    // The object.
    bool within;
    uint64_t began;            // line where it began
    struct text_buffer bytes;  // the caller frees it
};

enum piece_kind { PIECE_OBJECT, PIECE_LIST_END, PIECE_OTHER_LIST /* `object` is its name */ };

struct piece {
    enum piece_kind kind;
    struct slice object;  // until the next call
    uint64_t line;        // from 1
    bool top;             // of a list of records, not of messages
};

// Gets the next piece and consumes `in`; false if `in` ends first.
bool json_pieces_next(struct pieces *p, struct slice *in, struct piece *out);

#endif
