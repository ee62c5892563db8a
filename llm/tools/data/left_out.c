#include "llm/tools/data/left_out.h"

#include <stdio.h>

static const struct {
    const char *one, *many, *remedy;
} words[LEFT_OUT_KINDS] = {
    [LEFT_OUT_HIDDEN_SHEET] = {"hidden sheet", "hidden sheets", NULL},
    [LEFT_OUT_HIDDEN_ROW] = {"hidden row", "hidden rows", NULL},
    [LEFT_OUT_HIDDEN_COLUMN] = {"hidden column", "hidden columns", NULL},
    [LEFT_OUT_HIDDEN_TEXT] = {"hidden text", "hidden texts", NULL},
    [LEFT_OUT_FORMULA] = {"formula without a value", "formulas without a value",
                          "open and save the file in its program"},
    [LEFT_OUT_ERROR] = {"cell with a formula's error", "cells with a formula's error", NULL},
    [LEFT_OUT_DELETED_TEXT] = {"deleted or struck-out text", "deleted or struck-out texts", NULL},
    [LEFT_OUT_COMMENT] = {"comment", "comments", NULL},
    [LEFT_OUT_PICTURE] = {"picture or embedded object", "pictures or embedded objects", NULL},
    [LEFT_OUT_SYMBOL] = {"symbol of a picture font", "symbols of picture fonts", NULL},
    [LEFT_OUT_HEADER] = {"page header or footer", "page headers or footers", NULL},
    [LEFT_OUT_CONTENTS] = {"table of contents", "tables of contents", NULL},
    [LEFT_OUT_EMPTY_PAGE] = {"page without text", "pages without text", "scans need OCR, for example by ocrmypdf"},
    [LEFT_OUT_IGNORED] = {"file or folder in .gitignore", "files or folders in .gitignore", "name one to read it"},
};

void left_out_tell(const struct left_out *now, const struct left_out *before, char *out, size_t size)
{
    size_t used = 0;
    out[0] = 0;
    for (size_t kind = 0; kind < LEFT_OUT_KINDS && used < size; kind++) {
        const uint64_t count = now->counts[kind] - (before ? before->counts[kind] : 0);
        const char *remedy = words[kind].remedy;
        if (count == 0) continue;
        used += (size_t)snprintf(out + used, size - used, "%s%llu %s%s%s%s", used ? ", " : "",
                                 (unsigned long long)count, count == 1 ? words[kind].one : words[kind].many,
                                 remedy ? " (" : "", remedy ? remedy : "", remedy ? ")" : "");
    }
}
