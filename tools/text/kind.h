// File type by the first bytes: text with a byte order mark, a compressed file, or no text. Pure.
#ifndef TOOLS_TEXT_KIND_H
#define TOOLS_TEXT_KIND_H

#include "tools/text/text_buffer.h"

enum { KIND_HEAD = 4096 };  // bytes that are checked

enum kind_encoding { KIND_UTF8, KIND_UTF16_LE, KIND_UTF16_BE, KIND_NO_TEXT };

struct kind {
    enum kind_encoding encoding;
    size_t mark;       // bytes of a byte-order mark
    const char *what;  // type of a file that isn't text: "a PDF file"
    const char *help;  // advice for such a file
};

enum kind_document { KIND_OTHER, KIND_ZIP, KIND_PDF, KIND_PARQUET };

// Whether it may be an office document, which is a zip archive, or is a PDF or Parquet.
enum kind_document kind_document(struct slice head);
// `head`: the file's beginning, all of it or KIND_HEAD bytes.
struct kind kind_of(struct slice head);

#define KIND_WESTERN "WINDOWS-1252"

// The most likely encoding of a text in a legacy encoding.
struct kind_old {
    const char *name;    // what `iconv -f` takes
    const char *people;  // "of Western Europe"
};
struct kind_old kind_old_encoding(struct slice text);
// Whether a text that isn't plain ASCII is Windows-1252 rather than UTF-8 or another encoding.
bool kind_is_western(struct slice text);

#endif
