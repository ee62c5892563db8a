#include "hip/user/formats.h"

#include <string.h>
#include <strings.h>

enum { TEXT_SAMPLE = 1 << 16, CERTAIN_MAGIC = 4 };

static const struct format {
    const char *name, *endings;
    const char *magic;  // NULL: text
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
    {"text", " .csv .tsv .txt .json ", NULL, 0, false},
};

static bool has_ending(const char *path, const char *endings)
{
    const char *ending = strrchr(path, '.');
    const char *at = ending ? strcasestr(endings, ending) : NULL;
    while (at && at[strlen(ending)] != ' ') at = strcasestr(at + 1, ending);
    return at;
}

// `foreign`: its first line may have any letters, as a table's header.
static bool is_text(struct slice file, bool foreign)
{
    for (size_t i = 0; i < file.size && i < TEXT_SAMPLE; i++) {
        const uint8_t c = file.data[i];
        if (c == '\n') foreign = false;
        if (c < ' ' ? c != '\t' && c != '\n' && c != '\r' : c > '~' && !foreign) return false;
    }
    return file.size;
}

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
        if (!(f->magic ? has_magic(file, f) : is_text(file, named))) continue;
        // The bytes of 0.54f are text, too. But a float whose last byte is a newline is smaller than 1e-31.
        const bool certain = f->magic ? strlen(f->magic) >= CERTAIN_MAGIC : file.data[file.size - 1] == '\n';
        if (named || (floats && certain)) return f->name;
    }
    return NULL;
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
