#include "hip/user/formats/formats.h"

#include <string.h>
#include <strings.h>

enum { TEXT_SAMPLE = 1 << 16, CERTAIN_MAGIC = 4 };

static const struct format {
    const char *name, *endings;
    const char *magic;
    size_t offset;      // of the magic
    bool holds_arrays;  // so it is a mistake for bytes, too
} formats[] = {
    {"an .npz or zip archive", " .npz .pt .pth .xlsx ", "PK\3\4", 0, true},
    {"an HDF5 file", " .h5 .hdf5 .nc ", "\x89HDF", 0, true},
    {"a MATLAB file", " .mat ", "MATLAB", 0, true},
    {"a Parquet file", " .parquet ", "PAR1", 0, true},
    {"an Arrow file", " .arrow .feather ", "ARROW1", 0, true},
    {"a safetensors file", " .safetensors ", "{\"", 8, true},
    {"a pickle", " .pkl .pickle .pt ", "\x80", 0, true},
    {"a gzip file", " .gz ", "\x1f\x8b\x08", 0, false},
    {"a PNG image", " .png ", "\x89PNG", 0, false},
    {"a JPEG image", " .jpg .jpeg ", "\xff\xd8\xff", 0, false},
    {"a WAV file", " .wav ", "WAVEfmt ", 8, false},
};

static const char text_endings[] = " .csv .tsv .txt .json ";

static const struct encoding {
    const char *name;
    size_t width;  // bytes of a code unit
    bool is_big_endian;
    struct slice mark;  // the byte order mark, with which a text may begin
} encodings[] = {
    {"text", 1, false, {(const uint8_t *)"\xef\xbb\xbf", 3}},
    {"UTF-32 text", 4, false, {(const uint8_t *)"\xff\xfe\0\0", 4}},
    {"UTF-32 text", 4, true, {(const uint8_t *)"\0\0\xfe\xff", 4}},
    {"UTF-16 text", 2, false, {(const uint8_t *)"\xff\xfe", 2}},
    {"UTF-16 text", 2, true, {(const uint8_t *)"\xfe\xff", 2}},
};

static bool has_ending(const char *path, const char *endings)
{
    const char *ending = strrchr(path, '.');
    const char *at = ending ? strcasestr(endings, ending) : NULL;
    while (at && at[strlen(ending)] != ' ') at = strcasestr(at + 1, ending);
    return at;
}

// ---- text ----

static bool has_mark(struct slice file, const struct encoding *e)
{
    return file.size > e->mark.size && memcmp(file.data, e->mark.data, e->mark.size) == 0;
}

static uint32_t unit_at(struct slice file, size_t offset, const struct encoding *e)
{
    uint32_t unit = 0;
    for (size_t k = 0; k < e->width; k++)
        unit = unit << 8 | file.data[offset + (e->is_big_endian ? k : e->width - 1 - k)];
    return unit;
}

// Numbers are spelled in ASCII. A file that is named as a text may have other letters in its first line, as a table's
// header does, and in all lines if it has a byte order mark or a last newline.
//
// Raw numbers can look the same: 0.54f is four letters, and 2.0f is an @ in big-endian UTF-32. But a float whose last
// byte ends a line is smaller than 1e-30, and no common float has two zero bytes beside a comma, as UTF-16 does.
static bool is_text(struct slice file, const struct encoding *e, bool is_named)
{
    if (!file.size || file.size % e->width) return false;
    const uint32_t last = unit_at(file, file.size - e->width, e);
    const bool is_marked = has_mark(file, e), ends_line = last == '\n' || last == '\r';
    bool allows_letters = is_named && (is_marked || e->width == 1), has_separator = false;
    for (size_t at = is_marked ? e->mark.size : 0; at < file.size && at < TEXT_SAMPLE; at += e->width) {
        const uint32_t c = unit_at(file, at, e);
        const bool is_control = c < ' ' && c != '\t' && c != '\n' && c != '\r';
        if (c == '\n' && !is_marked && !ends_line) allows_letters = false;
        if (is_control || (c > '~' && !allows_letters)) return false;
        has_separator |= c == '\n' || c == ',';
    }
    if (is_marked || ends_line) return true;
    return e->width == 1 ? is_named : e->width == 2 && has_separator;
}

static const struct encoding *encoding_of(struct slice file, bool is_named)
{
    for (const struct encoding *e = encodings; e < encodings + sizeof encodings / sizeof *encodings; e++)
        if (is_text(file, e, is_named)) return e;
    return NULL;
}

static bool is_integer(enum kernel_type type)
{
    return type >= KERNEL_I8 && type <= KERNEL_U64;
}

// Integers that are no wider than its characters may be meant to hold them.
static const char *mistaken_text(const char *path, struct slice file, enum kernel_type type)
{
    const bool floats = type == KERNEL_F32 || type == KERNEL_F64;
    const bool is_named = has_ending(path, text_endings) && kernel_types[type].size != 1;
    const struct encoding *e = is_named || floats ? encoding_of(file, is_named) : NULL;
    if (!e || (is_integer(type) && kernel_types[type].size <= e->width)) return NULL;
    return e->name;
}

const char *kernel_format_doubtful(struct slice file, enum kernel_type type)
{
    const struct encoding *e = is_integer(type) ? encoding_of(file, false) : NULL;
    const bool holds_characters = e && e->width > 1 && kernel_types[type].size == e->width;
    return holds_characters && has_mark(file, e) ? e->name : NULL;
}

// ---- other formats ----

static bool has_magic(struct slice file, const struct format *f)
{
    const size_t size = strlen(f->magic);
    return file.size >= f->offset + size && memcmp(file.data + f->offset, f->magic, size) == 0;
}

const char *kernel_format_mistaken(const char *path, struct slice file, enum kernel_type type)
{
    const bool floats = type == KERNEL_F32 || type == KERNEL_F64, bytes = kernel_types[type].size == 1;
    for (const struct format *f = formats; f < formats + sizeof formats / sizeof *formats; f++) {
        const bool named = has_ending(path, f->endings) && (f->holds_arrays || !bytes);
        const bool is_certain = strlen(f->magic) >= CERTAIN_MAGIC;
        if (has_magic(file, f) && (named || (floats && is_certain))) return f->name;
    }
    return mistaken_text(path, file, type);
}

bool kernel_format_description(struct slice file, char text[KERNEL_DESCRIPTION_SIZE])
{
    static const char key[] = "{'descr': ", next[] = ", 'fortran_order'";  // as NumPy sorts them
    const size_t head = file.size < KERNEL_DESCRIPTION_SIZE ? file.size : KERNEL_DESCRIPTION_SIZE;
    const uint8_t *start = memmem(file.data, head, key, strlen(key));
    const uint8_t *end = start ? memmem(start, head - (size_t)(start - file.data), next, strlen(next)) : NULL;
    if (!end) return false;
    start += strlen(key);
    memcpy(text, start, (size_t)(end - start));
    text[end - start] = 0;
    return !strstr(text, "'|O");
}
