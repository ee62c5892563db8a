// Line breaks at spaces.
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "core/check.h"
#include "tools/cli/output.h"

static size_t unit_width(const char *text, size_t size)
{
    char *unit = strndup(text, size);
    check(unit);
    const size_t width = text_width(unit);
    free(unit);
    return width;
}

// Size of the next word, or of a whole command in quotes with the punctuation behind it, if that fits into `columns`.
static size_t unit_size(const char *text, size_t columns)
{
    const size_t word = strcspn(text, " \n");
    const char quote = text[*text == '('];
    if (quote != '\'' && quote != '`') return word;
    const char *end = strchr(text + 1 + (*text == '('), quote);
    const size_t size = end ? (size_t)(end - text) + strcspn(end, " \n") : word;
    return unit_width(text, size) <= columns && !memchr(text, '\n', size) ? size : word;
}

void output_wrapped(FILE *file, unsigned indent, const char *lead, const char *text)
{
    size_t column = indent;
    bool first = true;  // in its line
    fputs(lead, file);
    while (*text != '\0') {
        const size_t length = unit_size(text, OUTPUT_WIDTH - indent), width = unit_width(text, length);
        if (!first && column + 1 + width > OUTPUT_WIDTH) {
            fprintf(file, "\n%*s", (int)indent, "");
            column = indent;
            first = true;
        }
        fprintf(file, "%s%.*s", first ? "" : " ", (int)length, text);
        column += width + !first;
        first = false;
        text += length;
        if (*text == '\n') {
            fprintf(file, "\n%*s", (int)indent, "");
            column = indent;
            first = true;
        }
        if (*text != '\0') text++;
    }
    fputc('\n', file);
}

static void print_filled(FILE *file, const char *line, size_t columns)
{
    size_t column = 0;
    while (*line) {
        const size_t size = unit_size(line, columns), width = unit_width(line, size);
        const bool fits = column + (column > 0) + width <= columns;
        if (column) fputc(fits ? ' ' : '\n', file);
        fprintf(file, "%.*s", (int)size, line);
        column = column && fits ? column + 1 + width : width;
        line += size;
        line += strspn(line, " ");
    }
}

void output_message(FILE *file, const char *text)
{
    struct winsize size = {0};
    const bool sized = ioctl(fileno(file), TIOCGWINSZ, &size) == 0 && size.ws_col > 0;
    while (*text) {
        char *line = strndup(text, strcspn(text, "\n"));
        check(line);
        if (!sized || *line == ' ' || text_width(line) <= size.ws_col)
            fputs(line, file);
        else
            print_filled(file, line, size.ws_col);
        text += strlen(line);
        free(line);
        if (*text) fputc(*text++, file);
    }
    fputc('\n', file);
}
