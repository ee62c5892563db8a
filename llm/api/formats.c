#include "llm/api/formats.h"

#include <string.h>

// RFC 3339, with as many days as the month has. There is no year 0.
#define YEAR "([1-9]\\d{3}|0[1-9]\\d\\d|00[1-9]\\d|000[1-9])"
#define LEAP "(\\d\\d(0[48]|[2468][048]|[13579][26])|(0[48]|[2468][048]|[13579][26])00)-02-29"
#define DATE \
    "(" YEAR \
    "-((0[13578]|1[02])-(0[1-9]|[12]\\d|3[01])|(0[469]|11)-(0[1-9]|[12]\\d|30)|02-(0[1-9]|1\\d|2[0-8]))|" LEAP ")"
#define TIME "([01]\\d|2[0-3]):[0-5]\\d:[0-5]\\d(\\.\\d{1,6})?(Z|[+-]([01]\\d|2[0-3]):[0-5]\\d)"

// RFC 3339, appendix A.
#define SOME  "\\d{1,4}"
#define CLOCK "T(" SOME "H(" SOME "M(" SOME "S)?)?|" SOME "M(" SOME "S)?|" SOME "S)"
#define DAYS  "(" SOME "Y(" SOME "M(" SOME "D)?)?|" SOME "M(" SOME "D)?|" SOME "D)"

#define WORD   "[A-Za-z0-9]+"
#define LABEL  WORD "(-{1,2}" WORD ")*"
#define BYTE   "(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)"
#define HEX    "[0-9a-f]"
#define GROUP  HEX "{1,4}"
#define LETTER "([A-Za-z0-9._~:/?@!$&'()*+,;=-]|%[0-9A-F]{2})"

static const struct {
    const char *name, *pattern;
} formats[] = {
    {"date", "^" DATE "$"},
    {"time", "^" TIME "$"},
    {"date-time", "^" DATE "T" TIME "$"},
    {"duration", "^P(" SOME "W|" DAYS "(" CLOCK ")?|" CLOCK ")$"},
    {"email", "^" WORD "([._+-]" WORD ")*@(" LABEL "\\.)+[A-Za-z]{2,24}$"},
    {"hostname", "^" LABEL "(\\." LABEL ")*$"},
    {"ipv4", "^" BYTE "(\\." BYTE "){3}$"},
    {"ipv6", "^((" GROUP ":){7}" GROUP "|(" GROUP ":){1,7}:|(" GROUP ":){1,6}:" GROUP "|(" GROUP ":){1,5}(:" GROUP
             "){2}|(" GROUP ":){1,4}(:" GROUP "){3}|(" GROUP ":){1,3}(:" GROUP "){4}|(" GROUP ":){1,2}(:" GROUP
             "){5}|" GROUP ":(:" GROUP "){6}|:(:" GROUP "){1,7}|::)$"},
    {"uuid", "^" HEX "{8}-" HEX "{4}-[1-8]" HEX "{3}-[89ab]" HEX "{3}-" HEX "{12}$"},
    {"uri", "^[A-Za-z][A-Za-z0-9+.-]*:" LETTER "+(#" LETTER "*)?$"},
    // Of any text.
    {"text", ""},
    {"password", ""},
    {"binary", ""},
    {"path", ""},
    {"file-path", ""},
    {"directory-path", ""},
};
_Static_assert(sizeof formats / sizeof *formats <= FORMATS_MAX, "FORMATS_MAX is too small");

int format_find(const char *name, const char **pattern)
{
    for (int i = 0; i < (int)(sizeof formats / sizeof *formats); i++) {
        if (!name || strcmp(formats[i].name, name) != 0) continue;
        *pattern = formats[i].pattern;
        return i;
    }
    return -1;
}
