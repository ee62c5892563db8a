#include "llm/model/files/card.h"

#include <string.h>

static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.+-_";

// Moves on to the next line; false behind the last one.
static bool next_line(struct slice *rest, struct slice *line)
{
    if (!rest->size) return false;
    const uint8_t *end = memchr(rest->data, '\n', rest->size);
    *line = (struct slice){rest->data, end ? (size_t)(end - rest->data) : rest->size};
    const size_t taken = line->size + (end != NULL);
    *rest = (struct slice){rest->data + taken, rest->size - taken};
    if (line->size && line->data[line->size - 1] == '\r') line->size--;
    return true;
}

static bool is(struct slice line, const char *text)
{
    return line.size == strlen(text) && memcmp(line.data, text, line.size) == 0;
}

void card_licence(struct slice card, char out[CARD_LICENCE_SIZE])
{
    static const char key[] = "license:";
    const size_t begin = sizeof key - 1;
    struct slice line;
    out[0] = 0;
    if (!next_line(&card, &line) || !is(line, "---")) return;
    while (next_line(&card, &line) && !is(line, "---")) {
        if (line.size <= begin || memcmp(line.data, key, begin) != 0) continue;
        size_t at = begin, size = 0;
        while (at < line.size && strchr(" \t'\"", line.data[at])) at++;
        while (at + size < line.size && line.data[at + size] && strchr(plain, line.data[at + size])) size++;
        if (size >= CARD_LICENCE_SIZE) return;
        memcpy(out, line.data + at, size);
        out[size] = 0;
        return;
    }
}
