#include "llm/tools/data/declared.h"

#include <ctype.h>
#include <errno.h>
#include <iconv.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/check.h"
#include "core/utf8.h"

enum { LOOKED_AT = 4096, NAME = 24 };  // bytes of a page that may name it, and of the name

// <meta charset="windows-1252">, <meta http-equiv=.. content="text/html; charset=windows-1252">
static bool find_charset(struct slice head, char name[NAME])
{
    static const char word[] = "charset=";
    const size_t end = head.size < LOOKED_AT ? head.size : LOOKED_AT;
    size_t size = 0, at = 0;
    while (at + sizeof word < end && strncasecmp((const char *)head.data + at, word, sizeof word - 1) != 0) at++;
    at += sizeof word - 1;
    while (at < end && (head.data[at] == '"' || head.data[at] == '\'')) at++;
    for (; at < end && size + 1 < NAME && (isalnum(head.data[at]) || head.data[at] == '-' || head.data[at] == '_');
         at++)
        name[size++] = (char)tolower(head.data[at]);
    name[size] = 0;
    return size > 0;
}

// iconv's name of it; NULL for encodings that aren't used in pages. None takes more than DECLARED_GROWTH in UTF-8.
static const char *known(const char *name)
{
    static const char *const families[] = {"windows-125", "iso-8859-", "koi8-",     "gb2312", "gbk",
                                           "gb18030",     "big5",      "shift_jis", "euc-jp", "euc-kr"};
    // Browsers read these so, and pages count on it.
    if (strcmp(name, "iso-8859-1") == 0 || strcmp(name, "latin1") == 0) return "windows-1252";
    if (strcmp(name, "gb2312") == 0) return "gbk";
    for (size_t i = 0; i < sizeof families / sizeof *families; i++)
        if (strncmp(name, families[i], strlen(families[i])) == 0) return name;
    return NULL;
}

bool declared_open(struct declared *d, struct slice head)
{
    char name[NAME];
    const struct slice whole = {head.data, utf8_whole(head)};
    *d = (struct declared){0};
    const char *encoding = utf8_good(whole) < whole.size && find_charset(head, name) ? known(name) : NULL;
    iconv_t converter = encoding ? iconv_open("UTF-8", encoding) : (iconv_t)-1;
    if (converter == (iconv_t)-1) return false;
    d->converter = converter;
    return true;
}

size_t declared_read(struct declared *d, struct slice in, uint8_t *out)
{
    size_t left = d->size + in.size, room = DECLARED_GROWTH * left;
    char *joined = malloc(left + 1), *from = joined, *to = (char *)out;
    check(joined);
    memcpy(joined, d->cut, d->size);
    if (in.size > 0) memcpy(joined + d->size, in.data, in.size);
    while (left > 0 && iconv(d->converter, &from, &left, &to, &room) == (size_t)-1) {
        if (errno == EINVAL && in.size > 0 && left < DECLARED_CUT) break;  // the rest of it comes with the next piece
        check(room >= DECLARED_GROWTH && left > 0);
        to += utf8_write((uint8_t *)to, UTF8_REPLACEMENT);
        room -= DECLARED_GROWTH;
        from++;
        left--;
    }
    memcpy(d->cut, from, left);
    d->size = left;
    free(joined);
    return (size_t)((uint8_t *)to - out);
}

void declared_close(struct declared *d)
{
    if (d->converter) iconv_close(d->converter);
    *d = (struct declared){0};
}
