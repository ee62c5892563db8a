// Own code instead of a library: the format is small, files are untrusted, and the program needs no further dependency.
#include "llm/model/files/gguf.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/files/pointer.h"
#include "llm/model/files/error_text.h"

enum {
    LEAST_KEY = 8 + 4 + 1,          // bytes: a name without letters, its type, one byte
    LEAST_TENSOR = 8 + 4 + 8 + 12,  // a name without letters, one dimension, type and offset
    ALIGNMENT = 32,                 // unless a key says otherwise
    ALIGNMENT_MAX = 1 << 20,
};

// Entries sorted by name, to find them and to see a name that comes twice.
struct place {
    struct slice name;
    uint32_t index;
};

struct gguf {
    struct slice file;
    uint32_t keys_count, tensors_count;
    struct gguf_key *keys;
    struct gguf_tensor *tensors;
    struct place *key_places, *tensor_places;
};

// GGUF's numbers of tensor types: the supported ones, and the names of the others.
static const struct {
    uint32_t number;
    int type;  // enum hip_weight_type, or -1
    const char *name;
} types[] = {
    {0, HIP_WEIGHT_F32, "F32"},
    {1, HIP_WEIGHT_F16, "F16"},
    {2, HIP_WEIGHT_Q4_0, "Q4_0"},
    {3, HIP_WEIGHT_Q4_1, "Q4_1"},
    {6, HIP_WEIGHT_Q5_0, "Q5_0"},
    {7, HIP_WEIGHT_Q5_1, "Q5_1"},
    {8, HIP_WEIGHT_Q8_0, "Q8_0"},
    {9, -1, "Q8_1"},
    {10, HIP_WEIGHT_Q2_K, "Q2_K"},
    {11, HIP_WEIGHT_Q3_K, "Q3_K"},
    {12, HIP_WEIGHT_Q4_K, "Q4_K"},
    {13, HIP_WEIGHT_Q5_K, "Q5_K"},
    {14, HIP_WEIGHT_Q6_K, "Q6_K"},
    {15, HIP_WEIGHT_Q8_K, "Q8_K"},
    {16, HIP_WEIGHT_IQ2_XXS, "IQ2_XXS"},
    {17, HIP_WEIGHT_IQ2_XS, "IQ2_XS"},
    {18, HIP_WEIGHT_IQ3_XXS, "IQ3_XXS"},
    {19, HIP_WEIGHT_IQ1_S, "IQ1_S"},
    {20, HIP_WEIGHT_IQ4_NL, "IQ4_NL"},
    {21, HIP_WEIGHT_IQ3_S, "IQ3_S"},
    {22, HIP_WEIGHT_IQ2_S, "IQ2_S"},
    {23, HIP_WEIGHT_IQ4_XS, "IQ4_XS"},
    {24, -1, "I8"},
    {25, -1, "I16"},
    {26, -1, "I32"},
    {27, -1, "I64"},
    {28, -1, "F64"},
    {29, HIP_WEIGHT_IQ1_M, "IQ1_M"},
    {30, HIP_WEIGHT_BF16, "BF16"},
    {34, HIP_WEIGHT_TQ1_0, "TQ1_0"},
    {35, HIP_WEIGHT_TQ2_0, "TQ2_0"},
    {39, HIP_WEIGHT_MXFP4, "MXFP4"},
    {40, HIP_WEIGHT_NVFP4, "NVFP4"},
    {41, -1, "Q1_0"},
};
enum { TYPES = sizeof types / sizeof types[0] };

uint32_t gguf_type_number(enum hip_weight_type type)
{
    for (size_t i = 0; i < TYPES; i++)
        if (types[i].type == (int)type) return types[i].number;
    core_check_failed("an unknown type", __FILE_NAME__, __LINE__);
}

// Bytes of a single value; 0 for texts and arrays.
static size_t size_of(enum gguf_type type)
{
    static const uint8_t sizes[GGUF_TYPES] = {1, 1, 2, 2, 4, 4, 4, 1, 0, 0, 8, 8, 8};
    return sizes[type];
}

static struct slice read_text(struct reader *r)
{
    const uint64_t size = read_u64(r);
    if (r->failed || size > r->size - r->at) {
        r->failed = true;
        return (struct slice){NULL, 0};
    }
    const struct slice text = {r->data + r->at, (size_t)size};
    r->at += text.size;
    return text;
}

// --- Keys ---

static enum core_err read_value(struct reader *r, struct gguf_key *key, char *why)
{
    uint32_t type = read_u32(r);
    key->count = 1;
    key->array = type == GGUF_ARRAY;
    if (key->array) {
        type = read_u32(r);
        key->count = read_u64(r);
    }
    const struct error_text_name name = error_text_name(key->name);
    if (!r->failed && (type >= GGUF_TYPES || type == GGUF_ARRAY))
        return error_text_say(why, CORE_ERR_UNKNOWN_TYPE, "key '%s' has values of an unknown type, %u", name.text,
                              type);
    const size_t begin = r->at;
    key->type = r->failed ? GGUF_U8 : (enum gguf_type)type;
    if (key->type == GGUF_TEXT) {
        for (uint64_t i = 0; i < key->count && !r->failed; i++) read_text(r);
    } else if (r->failed || key->count > (r->size - r->at) / size_of(key->type)) {
        r->failed = true;
    } else {
        r->at += (size_t)key->count * size_of(key->type);
    }
    if (r->failed) return error_text_say(why, CORE_ERR_TRUNCATED, "the file is truncated inside key '%s'", name.text);
    key->value = (struct slice){r->data + begin, r->at - begin};
    return CORE_ERR_OK;
}

static enum core_err read_keys(struct gguf *g, struct reader *r, char *why)
{
    for (uint32_t i = 0; i < g->keys_count; i++) {
        g->keys[i].name = read_text(r);
        if (r->failed)
            return error_text_say(why, CORE_ERR_TRUNCATED, "the file is truncated inside the name of key %u", i + 1);
        enum core_err err = read_value(r, &g->keys[i], why);
        if (err) return err;
    }
    return CORE_ERR_OK;
}

// --- Tensors ---

static enum core_err read_type(uint32_t number, struct gguf_tensor *t, const char *name, char *why)
{
    for (size_t i = 0; i < TYPES; i++) {
        if (types[i].number != number) continue;
        if (types[i].type < 0)
            return error_text_say(why, CORE_ERR_UNKNOWN_TYPE, "tensor '%s' is %s, an unsupported type", name,
                                  types[i].name);
        t->type = (enum hip_weight_type)types[i].type;
        return CORE_ERR_OK;
    }
    return error_text_say(why, CORE_ERR_UNKNOWN_TYPE, "tensor '%s' has an unknown type, %u", name, number);
}

// Computes the size of a tensor's data. Refuses rows that aren't whole blocks, and sizes beyond 64 bits.
static enum core_err compute_size(struct gguf_tensor *t, const char *name, char *why)
{
    uint64_t rows = 1, bytes = 0;
    bool possible = true;
    for (uint32_t i = 0; i < GGUF_DIMENSIONS; i++) {
        possible = possible && t->size[i] > 0 && t->size[i] <= UINT32_MAX;
        if (i) possible = possible && !__builtin_mul_overflow(rows, t->size[i], &rows);
    }
    if (possible && t->size[0] % hip_weight_block(t->type))
        return error_text_say(why, CORE_ERR_MALFORMED,
                              "tensor '%s' has rows of %u numbers, not a multiple of the block size of %s", name,
                              (uint32_t)t->size[0], hip_weight_name(t->type));
    if (!possible || __builtin_mul_overflow(rows, hip_weight_row_size(t->type, (uint32_t)t->size[0]), &bytes))
        return error_text_say(why, CORE_ERR_MALFORMED, "tensor '%s' has an invalid size", name);
    t->data.size = (size_t)bytes;
    return CORE_ERR_OK;
}

static enum core_err read_tensor(struct reader *r, struct gguf_tensor *t, char *why)
{
    t->name = read_text(r);
    const struct error_text_name name = error_text_name(t->name);
    t->dimensions = read_u32(r);
    if (!r->failed && (t->dimensions == 0 || t->dimensions > GGUF_DIMENSIONS))
        return error_text_say(why, CORE_ERR_MALFORMED, "tensor '%s' has %u dimensions; expected 1 to %d", name.text,
                              t->dimensions, GGUF_DIMENSIONS);
    for (uint32_t i = 0; i < GGUF_DIMENSIONS; i++) t->size[i] = i < t->dimensions ? read_u64(r) : 1;
    const uint32_t type = read_u32(r);
    t->offset = read_u64(r);
    if (r->failed)
        return error_text_say(why, CORE_ERR_TRUNCATED, "the file is truncated inside the list of its tensors");
    enum core_err err = read_type(type, t, name.text, why);
    return err ? err : compute_size(t, name.text, why);
}

// Finds the tensors' data, which begins at the next multiple of the alignment after their list.
static enum core_err place_tensors(struct gguf *g, size_t list_end, char *why)
{
    uint64_t alignment = ALIGNMENT;
    if (gguf_find_key(g, "general.alignment") && !gguf_whole(g, "general.alignment", &alignment)) alignment = 0;
    if (alignment == 0 || alignment > ALIGNMENT_MAX || (alignment & (alignment - 1)))
        return error_text_say(why, CORE_ERR_MALFORMED, "general.alignment must be a power of two up to %d",
                              ALIGNMENT_MAX);
    const uint64_t begin = (list_end + alignment - 1) & ~(alignment - 1);
    for (uint32_t i = 0; i < g->tensors_count; i++) {
        struct gguf_tensor *t = &g->tensors[i];
        const struct error_text_name name = error_text_name(t->name);
        if (t->offset % alignment)
            return error_text_say(why, CORE_ERR_MALFORMED,
                                  "tensor '%s' is misaligned: offset %llu isn't a multiple of %llu", name.text,
                                  (unsigned long long)t->offset, (unsigned long long)alignment);
        uint64_t end;
        if (__builtin_add_overflow(t->offset, begin, &t->offset) ||
            __builtin_add_overflow(t->offset, (uint64_t)t->data.size, &end))
            return error_text_say(why, CORE_ERR_MALFORMED, "tensor '%s' has an invalid offset", name.text);
        if (end > g->file.size)
            return error_text_say(why, CORE_ERR_TRUNCATED, "truncated: tensor '%s' ends at byte %llu, the file at %zu",
                                  name.text, (unsigned long long)end, g->file.size);
        t->data.data = g->file.data + t->offset;
    }
    return CORE_ERR_OK;
}

// --- Names ---

static int compare_texts(struct slice a, struct slice b)
{
    const size_t size = a.size < b.size ? a.size : b.size;
    const int order = size ? memcmp(a.data, b.data, size) : 0;
    return order ? order : (a.size > b.size) - (a.size < b.size);
}

static int compare_places(const void *a, const void *b)
{
    return compare_texts(((const struct place *)a)->name, ((const struct place *)b)->name);
}

static enum core_err sort_places(struct place *places, uint32_t count, const char *what, char *why)
{
    qsort(places, count, sizeof *places, compare_places);
    for (uint32_t i = 1; i < count; i++)
        if (compare_places(&places[i - 1], &places[i]) == 0)
            return error_text_say(why, CORE_ERR_MALFORMED, "duplicate %s '%s'", what,
                                  error_text_name(places[i].name).text);
    return CORE_ERR_OK;
}

static uint32_t find_place(const struct place *places, uint32_t count, const char *name)
{
    const struct place wanted = {.name = {(const uint8_t *)name, strlen(name)}};
    const struct place *found = count ? bsearch(&wanted, places, count, sizeof *places, compare_places) : NULL;
    return found ? found->index : UINT32_MAX;
}

static enum core_err sort_names(struct gguf *g, char *why)
{
    for (uint32_t i = 0; i < g->keys_count; i++) g->key_places[i] = (struct place){g->keys[i].name, i};
    for (uint32_t i = 0; i < g->tensors_count; i++) g->tensor_places[i] = (struct place){g->tensors[i].name, i};
    enum core_err err = sort_places(g->key_places, g->keys_count, "key", why);
    return err ? err : sort_places(g->tensor_places, g->tensors_count, "tensor", why);
}

// --- The file ---

static enum core_err read_counts(struct gguf *g, struct reader *r, char *why)
{
    uint8_t magic[4];
    if (pointer_told((struct slice){r->data, r->size}, "this", why)) return CORE_ERR_UNSUPPORTED;
    read_bytes(r, magic, sizeof magic);
    if (memcmp(magic, "GGUF", 4) != 0) return error_text_say(why, CORE_ERR_MALFORMED, "not a GGUF file");
    const uint32_t version = read_u32(r);
    if (!r->failed && (version & 0xffff) == 0)
        return error_text_say(why, CORE_ERR_UNKNOWN_VERSION, "big-endian GGUF files aren't supported");
    if (!r->failed && (version < 2 || version > 3))
        return error_text_say(why, CORE_ERR_UNKNOWN_VERSION, "unsupported GGUF version %u; expected 2 or 3", version);
    const uint64_t tensors = read_u64(r), keys = read_u64(r);
    const size_t left = r->size - r->at;
    if (r->failed) return error_text_say(why, CORE_ERR_TRUNCATED, "the file is truncated before its first key");
    if (tensors > GGUF_TENSORS_MAX || keys > GGUF_KEYS_MAX)
        return error_text_say(why, CORE_ERR_TOO_LARGE, "%llu tensors and %llu keys; the limits are %d and %d",
                              (unsigned long long)tensors, (unsigned long long)keys, GGUF_TENSORS_MAX, GGUF_KEYS_MAX);
    if (keys > left / LEAST_KEY || tensors > left / LEAST_TENSOR)
        return error_text_say(why, CORE_ERR_TRUNCATED, "truncated: %llu tensors and %llu keys don't fit into %zu bytes",
                              (unsigned long long)tensors, (unsigned long long)keys, g->file.size);
    g->tensors_count = (uint32_t)tensors;
    g->keys_count = (uint32_t)keys;
    return CORE_ERR_OK;
}

static enum core_err read_file(struct gguf *g, char *why)
{
    struct reader r = reader_over(g->file.data, g->file.size);
    enum core_err err = read_counts(g, &r, why);
    if (err) return err;
    g->keys = calloc((size_t)g->keys_count + 1, sizeof *g->keys);
    g->tensors = calloc((size_t)g->tensors_count + 1, sizeof *g->tensors);
    g->key_places = calloc((size_t)g->keys_count + 1, sizeof *g->key_places);
    g->tensor_places = calloc((size_t)g->tensors_count + 1, sizeof *g->tensor_places);
    if (!g->keys || !g->tensors || !g->key_places || !g->tensor_places)
        return error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory for the list of %u tensors", g->tensors_count);
    err = read_keys(g, &r, why);
    for (uint32_t i = 0; !err && i < g->tensors_count; i++) err = read_tensor(&r, &g->tensors[i], why);
    if (!err) err = sort_names(g, why);
    return err ? err : place_tensors(g, r.at, why);
}

enum core_err gguf_open(struct gguf **out, struct slice file, char *why)
{
    *out = NULL;
    struct gguf *g = calloc(1, sizeof *g);
    if (!g) return error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory while reading the file");
    g->file = file;
    enum core_err err = read_file(g, why);
    if (err)
        gguf_close(g);
    else
        *out = g;
    return err;
}

void gguf_close(struct gguf *g)
{
    if (!g) return;
    free(g->keys);
    free(g->tensors);
    free(g->key_places);
    free(g->tensor_places);
    free(g);
}

const struct gguf_key *gguf_keys(const struct gguf *g, uint32_t *count)
{
    *count = g->keys_count;
    return g->keys;
}

const struct gguf_tensor *gguf_tensors(const struct gguf *g, uint32_t *count)
{
    *count = g->tensors_count;
    return g->tensors;
}

const struct gguf_key *gguf_find_key(const struct gguf *g, const char *name)
{
    const uint32_t index = find_place(g->key_places, g->keys_count, name);
    return index == UINT32_MAX ? NULL : &g->keys[index];
}

const struct gguf_tensor *gguf_find_tensor(const struct gguf *g, const char *name)
{
    const uint32_t index = find_place(g->tensor_places, g->tensors_count, name);
    return index == UINT32_MAX ? NULL : &g->tensors[index];
}

// --- Values ---

static uint64_t bits_at(const struct gguf_key *key, uint64_t index)
{
    const size_t size = size_of(key->type);
    uint64_t bits = 0;
    for (size_t i = 0; i < size; i++) bits |= (uint64_t)key->value.data[index * size + i] << (8 * i);
    return bits;
}

static bool is_signed(enum gguf_type type)
{
    return type == GGUF_I8 || type == GGUF_I16 || type == GGUF_I32 || type == GGUF_I64;
}

static int64_t signed_at(const struct gguf_key *key, uint64_t index)
{
    const uint32_t unused = 64 - 8 * (uint32_t)size_of(key->type);
    return (int64_t)(bits_at(key, index) << unused) >> unused;
}

double gguf_number_at(const struct gguf_key *key, uint64_t index)
{
    check(index < key->count);
    if (key->type == GGUF_TEXT) return 0;
    const uint64_t bits = bits_at(key, index);
    if (is_signed(key->type)) return (double)signed_at(key, index);
    if (key->type == GGUF_F32) {
        const uint32_t half = (uint32_t)bits;
        float value;
        memcpy(&value, &half, sizeof value);
        return (double)value;
    }
    double value = (double)bits;
    if (key->type == GGUF_F64) memcpy(&value, &bits, sizeof value);
    return value;
}

static const struct gguf_key *find_single_key(const struct gguf *g, const char *name)
{
    const struct gguf_key *key = gguf_find_key(g, name);
    return key && !key->array ? key : NULL;
}

bool gguf_whole(const struct gguf *g, const char *name, uint64_t *out)
{
    const struct gguf_key *key = find_single_key(g, name);
    if (!key || key->type == GGUF_F32 || key->type == GGUF_F64 || key->type == GGUF_FLAG || key->type == GGUF_TEXT)
        return false;
    if (is_signed(key->type) && signed_at(key, 0) < 0) return false;
    *out = bits_at(key, 0);
    return true;
}

bool gguf_number(const struct gguf *g, const char *name, double *out)
{
    const struct gguf_key *key = find_single_key(g, name);
    if (!key || key->type == GGUF_FLAG || key->type == GGUF_TEXT) return false;
    *out = gguf_number_at(key, 0);
    return true;
}

bool gguf_flag(const struct gguf *g, const char *name, bool *out)
{
    const struct gguf_key *key = find_single_key(g, name);
    if (!key || key->type != GGUF_FLAG) return false;
    *out = bits_at(key, 0) != 0;
    return true;
}

bool gguf_text(const struct gguf *g, const char *name, struct slice *out)
{
    const struct gguf_key *key = find_single_key(g, name);
    size_t at = 0;
    return key && gguf_next_text(key, &at, out);
}

bool gguf_next_text(const struct gguf_key *key, size_t *at, struct slice *out)
{
    if (key->type != GGUF_TEXT || *at >= key->value.size) return false;
    struct reader r = reader_over(key->value.data, key->value.size);
    r.at = *at;
    *out = read_text(&r);
    check(!r.failed);  // gguf_open read them all
    *at = r.at;
    return true;
}

static bool row_is_finite(const struct gguf_tensor *t, const uint8_t *row)
{
    enum { PART = 4096 };  // whole blocks of every type
    float numbers[PART];
    bool finite = true;
    for (uint64_t first = 0; first < t->size[0] && finite; first += PART) {
        const uint32_t count = t->size[0] - first < PART ? (uint32_t)(t->size[0] - first) : PART;
        hip_weight_unpack(t->type, row, (uint32_t)first, count, numbers);
        for (uint32_t i = 0; i < count; i++) finite &= isfinite(numbers[i]) != 0;
    }
    return finite;
}

enum core_err gguf_check_finite(const struct gguf *g, char *why)
{
    for (const struct gguf_tensor *t = g->tensors; t < g->tensors + g->tensors_count; t++) {
        const size_t row = hip_weight_row_size(t->type, (uint32_t)t->size[0]);
        for (size_t at = 0; at < t->data.size; at += row)
            if (!row_is_finite(t, t->data.data + at))
                return error_text_say(why, CORE_ERR_NON_FINITE, "tensor '%s' contains NaN or infinity",
                                      error_text_name(t->name).text);
    }
    return CORE_ERR_OK;
}
