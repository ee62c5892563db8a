#include "tools/text/kind.h"

#include <string.h>

#include "core/utf8.h"

static const struct {
    const char *begins;
    size_t size, at;  // size of the signature; its position
    const char *what, *help;
} forms[] = {
    {"%PDF-", 5, 0, "a PDF file", "leave out --raw"},
    {"PK\3\4", 4, 0, "a zip archive", "unpack it and name the folder"},
    {"{\\rtf", 5, 0, "an RTF file", "save it as plain text"},
    {"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", 8, 0, "an Office file with a password, or an old one",
     "save it without a password as .docx or .xlsx"},
    {"\x89PNG", 4, 0, "a PNG image", NULL},
    {"\xff\xd8\xff", 3, 0, "a JPEG image", NULL},
    {"GIF8", 4, 0, "a GIF image", NULL},
    {"II*\0", 4, 0, "a TIFF image", NULL},
    {"MM\0*", 4, 0, "a TIFF image", NULL},
    {"WEBP", 4, 8, "a WebP image", NULL},
    {"ftyp", 4, 4, "a film or an image", NULL},
    {"ID3", 3, 0, "a sound", NULL},
    {"OggS", 4, 0, "a sound", NULL},
    {"WAVE", 4, 8, "a sound", NULL},
    {"\x7f"
     "ELF",
     4, 0, "a program", NULL},
    {"GGUF", 4, 0, "a model (GGUF)", "add it with 'mycel model add FILE'"},
    {"version https://git-lfs.github.com/spec/", 40, 0, "a git LFS pointer in place of the text",
     "run 'git lfs pull' in its clone"},
    {"SQLite format 3", 15, 0, "a SQLite database", "write its texts as .jsonl"},
    {"ustar", 5, 257, "a tar archive", "unpack it and name the folder"},
    {"BZh", 3, 0, "compressed with bzip2", "unpack it with 'bunzip2 -k FILE'"},
    {"\xfd"
     "7zXZ",
     5, 0, "compressed with xz", "unpack it with 'unxz -k FILE'"},
    {"7z\xbc\xaf\x27\x1c", 6, 0, "a 7z archive", "unpack it and name the folder"},
    {"Rar!", 4, 0, "a RAR archive", "unpack it and name the folder"},
    {"\xff\xfe\0\0", 4, 0, "text in UTF-32", "'iconv -f UTF-32 -t UTF-8 FILE > FILE.txt' converts it"},
    {"\0\0\xfe\xff", 4, 0, "text in UTF-32", "'iconv -f UTF-32 -t UTF-8 FILE > FILE.txt' converts it"},
};

enum kind_document kind_document(struct slice head)
{
    if (text_begins(head, "PAR1\x15")) return KIND_PARQUET;  // and a Thrift structure
    return text_begins(head, "PK\3\4") ? KIND_ZIP : text_begins(head, "%PDF-") ? KIND_PDF : KIND_OTHER;
}

// Text of the plainest letters in UTF-16 has a zero in every other byte; text has none otherwise.
static struct kind by_zeros(struct slice head)
{
    size_t zeros[2] = {0};
    for (size_t i = 0; i < head.size; i++) zeros[i & 1] += head.data[i] == 0;
    const size_t pairs = head.size / 2;
    if (zeros[0] + zeros[1] == 0) return (struct kind){0};
    if (zeros[0] == 0 && zeros[1] > pairs / 2) return (struct kind){.encoding = KIND_UTF16_LE};
    if (zeros[1] == 0 && zeros[0] > pairs / 2) return (struct kind){.encoding = KIND_UTF16_BE};
    return (struct kind){KIND_NO_TEXT, 0, "a binary file (it has zero bytes)", NULL};
}

struct kind kind_of(struct slice head)
{
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++)
        if (head.size >= forms[i].at + forms[i].size &&
            memcmp(head.data + forms[i].at, forms[i].begins, forms[i].size) == 0)
            return (struct kind){KIND_NO_TEXT, 0, forms[i].what, forms[i].help};
    if (head.size >= 3 && memcmp(head.data, "\xef\xbb\xbf", 3) == 0) return (struct kind){.mark = 3};
    if (head.size >= 2 && memcmp(head.data, "\xff\xfe", 2) == 0) return (struct kind){KIND_UTF16_LE, 2, NULL, NULL};
    if (head.size >= 2 && memcmp(head.data, "\xfe\xff", 2) == 0) return (struct kind){KIND_UTF16_BE, 2, NULL, NULL};
    return by_zeros(head);
}

// ---- encodings from before UTF-8 ----

static bool is_letter(uint8_t byte)
{
    return byte >= 0x80 || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
}

// How often each byte occurs, and which of those that are signs in Windows-1252 stand within words.
struct old_bytes {
    size_t high, single, odd;  // bytes beyond ASCII; those that stand alone; words of an odd number of them
    size_t longest, letters;   // most of them in a row; letters of ASCII
    size_t words;              // of them in rows of four or more
    size_t count[256], within;
};

static struct old_bytes count_old(struct slice text)
{
    // Signs that words may have: the apostrophe, the soft hyphen, Catalan's point, ordinals.
    static const char allowed[] = "\x92\xad\xb7\xaa\xba";
    // Letters among the signs.
    static const char letters[] = "\x8a\x8c\x8e\x9a\x9c\x9e\x9f";
    struct old_bytes b = {0};
    for (size_t i = 0, run = 0; i <= text.size; i++) {
        const uint8_t byte = i < text.size ? text.data[i] : 0;
        if (byte >= 0x80) {
            b.count[byte]++;
            run++;
            b.within += byte < 0xc0 && !strchr(allowed, byte) && !strchr(letters, byte) && i > 0 && i + 1 < text.size &&
                        is_letter(text.data[i - 1]) && is_letter(text.data[i + 1]);
            continue;
        }
        b.high += run;
        b.single += run == 1;
        b.odd += run & 1;
        b.words += run > 3 ? run : 0;
        if (run > b.longest) b.longest = run;
        b.letters += is_letter(byte);
        run = 0;
    }
    return b;
}

static size_t count_of(const struct old_bytes *b, const char *bytes)
{
    size_t count = 0;
    for (; *bytes; bytes++) count += b->count[(uint8_t)*bytes];
    return count;
}

// Letters with accents stand alone in Latin scripts; which script it is, its most usual letters tell.
static struct kind_old latin_encoding(const struct old_bytes *b)
{
    const size_t dos = count_of(b, "\x81\x84\x94\x82"), mac = count_of(b, "\x8a\x9a\x9f\xa7\x8e\x8f\x88");
    const size_t undefined = count_of(b, "\x81\x8d\x8f\x90\x9d"), carons = count_of(b, "\x8a\x8e\x9a\x9e");
    const bool polish = count_of(b, "\xb3\xb9\xbf") * 4 > b->high;
    // In Windows-1252 these letters would be Portuguese without its usual ones, or Icelandic without.
    const bool hungarian = b->count[0xf5] > 0 && count_of(b, "\xe3\xe7\xe4") == 0;
    const bool romanian = b->count[0xfe] > 0 && b->count[0xe3] > 0;
    // One among thousands of letters, as TREC's questions have it, is no Turkish.
    const bool turkish = count_of(b, "\xfd\xfe\xf0") > b->letters / 2000 && count_of(b, "\xe6\xe1\xed") == 0;
    if (b->within * 10 > b->high || undefined > 0 || carons * 10 > b->high) {
        if (polish) return (struct kind_old){"WINDOWS-1250", "of Central Europe"};
        if (2 * dos > b->high) return (struct kind_old){"CP850", "from DOS"};
        if (2 * mac > b->high && count_of(b, "\xe1\xe9\xed") == 0)
            return (struct kind_old){"MACINTOSH", "from an old Mac"};
        return (struct kind_old){"WINDOWS-1250", "of Central Europe"};
    }
    if (turkish) return (struct kind_old){"WINDOWS-1254", "Turkish"};
    if (hungarian || romanian) return (struct kind_old){"WINDOWS-1250", "of Central Europe"};
    return (struct kind_old){KIND_WESTERN, "of Western Europe"};
}

struct kind_old kind_old_encoding(struct slice text)
{
    const struct old_bytes b = count_old(text);
    // Cyrillic words are of any length; Chinese characters are of two bytes each.
    // A Latin text that was converted twice has two or three of these bytes for each of its few signs.
    const bool signs = b.letters > 30 * b.high && 4 * b.words < b.high;
    if (2 * b.single >= b.high || (b.longest < 3 && b.letters > 3 * b.high) || signs) return latin_encoding(&b);
    return b.odd ? (struct kind_old){"WINDOWS-1251", "Russian"} : (struct kind_old){"GB18030", "Chinese"};
}

bool kind_is_western(struct slice text)
{
    size_t good = 0, bad = 0;
    for (size_t at = 0; at < text.size;) {
        bool valid;
        const size_t size = utf8_step((struct slice){text.data + at, text.size - at}, &valid);
        good += valid && size > 1;
        bad += !valid;
        at += size;
    }
    return bad > 8 * good && strcmp(kind_old_encoding(text).name, KIND_WESTERN) == 0;
}
