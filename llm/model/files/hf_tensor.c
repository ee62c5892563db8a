#include "llm/model/files/hf_tensor.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/pack.h"
#include "llm/model/files/error_text.h"

enum { BLOCK = 32, BLOCK_BYTES = BLOCK / 2 };  // of MXFP4: numbers, and bytes without the scale

// Rows of one expert, or all of the tensor's.
static uint32_t height_of(const struct place *p)
{
    return p->experts ? p->rows / p->experts : p->rows;
}

static enum core_err check_size(const struct place *p, const struct hf_tensor *t, uint32_t experts, char *why)
{
    const struct place_spread *s = &p->spread;
    if (t->numbers.rows == (uint64_t)experts * s->rows && t->numbers.columns == s->columns &&
        (t->numbers.dimensions > 1 || (p->vector && !s->stacked)))
        return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_MALFORMED,
                          "shape mismatch: tensor '%s' has %u rows of %u numbers; config.json needs %u of %u",
                          t->name.text, t->numbers.rows, t->numbers.columns, experts * s->rows, s->columns);
}

static enum core_err find_blocks(const struct shards *shards, const struct place *p, uint32_t expert,
                                 struct hf_tensor *t, char *why)
{
    const struct place_spread *s = &p->spread;
    const uint32_t rows = s->turned ? s->columns : s->rows, blocks = p->columns / BLOCK;
    char name[sizeof t->name.text + 8];
    struct safetensor scales;
    snprintf(name, sizeof name, "%s_blocks", t->name.text);
    enum core_err err = shards_find_bytes(shards, name, &t->numbers, why);
    snprintf(name, sizeof name, "%s_scales", t->name.text);
    if (!err) err = shards_find_bytes(shards, name, &scales, why);
    if (err) return err;
    const uint64_t all = (uint64_t)p->experts * rows;
    if (p->columns % BLOCK || t->numbers.columns != BLOCK_BYTES || t->numbers.rows != all * blocks ||
        scales.columns != blocks || scales.rows != all)
        return error_text_say(
            why, CORE_ERR_MALFORMED,
            "shape mismatch: the blocks of tensor '%s' don't fit config.json, which needs %u rows of %u", t->name.text,
            p->rows, p->columns);
    t->type = HIP_WEIGHT_MXFP4;
    t->numbers.data += (size_t)expert * rows * blocks * BLOCK_BYTES;
    t->scales = scales.data + (size_t)expert * rows * blocks;
    return CORE_ERR_OK;
}

static bool has_blocks(const struct shards *shards, const struct hf_tensor *t)
{
    char name[sizeof t->name.text + 8];
    snprintf(name, sizeof name, "%s_blocks", t->name.text);
    return shards_have(shards, name);
}

// Files of models that see have the part for texts in another one: by its name of today, or that of older files.
static void name_inside(const struct shards *shards, char *name, size_t room)
{
    static const char model[] = "model.", texts[] = "language_model.";
    const size_t skipped = strncmp(name, model, sizeof model - 1) == 0 ? sizeof model - 1 : 0;
    char inside[sizeof(struct place_name) + sizeof model + sizeof texts];
    for (int older = skipped == 0; older < 2 && !shards_have(shards, name); older++) {
        snprintf(inside, sizeof inside, "%s%s%s", older ? "" : model, texts, name + (older ? 0 : skipped));
        if (strlen(inside) < room && shards_have(shards, inside)) memcpy(name, inside, strlen(inside) + 1);
    }
}

struct place hf_tensor_place(const struct shards *shards, struct place place)
{
    struct place_name name = {""};
    if (!place.other_hf[0]) return place;
    memcpy(name.text, place.other_hf, sizeof place.other_hf);
    name_inside(shards, name.text, sizeof name.text);
    if (!shards_have(shards, name.text)) return place;
    memcpy(place.hf, place.other_hf, sizeof place.hf);
    place.spread = place.other;
    return place;
}

// Some files leave out a family's prefix, or have another one.
static void name_prefixed(const struct shards *shards, const char *const *prefixes, char *name, size_t room)
{
    const size_t size = prefixes[0] ? strlen(prefixes[0]) : 0;
    char other[sizeof(struct place_name) + 16];
    if (!size || shards_have(shards, name) || strncmp(name, prefixes[0], size) != 0) return;
    snprintf(other, sizeof other, "%s%s", prefixes[1] ? prefixes[1] : "", name + size);
    const char *found = shards_have(shards, other) ? other : name + size;
    const size_t whole = strlen(found) + 1;
    if (whole <= room) memmove(name, found, whole);
}

enum core_err hf_tensor_find(const struct shards *shards, const char *const *prefixes, const struct place *place,
                             uint32_t expert, struct hf_tensor *out, char *why)
{
    const bool stacked = place->spread.stacked;
    *out = (struct hf_tensor){.name = place_hf(place, expert)};
    char *name = out->name.text;
    name_prefixed(shards, prefixes, name, sizeof out->name.text);
    name_inside(shards, name, sizeof out->name.text);
    if (stacked && !place->vector && has_blocks(shards, out)) return find_blocks(shards, place, expert, out, why);
    enum core_err err = shards_find(shards, name, &out->numbers, why);
    if (!err) err = check_size(place, out, stacked ? place->experts : 1, why);
    if (err) return err;
    out->type = place->exact ? HIP_WEIGHT_F32 : out->numbers.type;
    if (stacked)
        out->numbers.data +=
            (size_t)expert * place->spread.rows * hip_weight_row_size(out->numbers.type, place->spread.columns);
    return CORE_ERR_OK;
}

// A row of numbers that are F32 whatever the folder has.
static enum core_err write_exact(const struct hf_tensor *t, const struct place *p, uint32_t row,
                                 stream_writer_write *write, void *context)
{
    const size_t each = hip_weight_block_size(t->numbers.type);
    float *numbers = malloc(2 * (size_t)p->columns * sizeof *numbers);
    if (!numbers) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < p->columns; i++)
        hip_weight_unpack(t->numbers.type, t->numbers.data + place_spread_at(p, row, i) * each, 0, 1, numbers + i);
    place_from_hf(p, numbers, p->columns);
    uint8_t *bytes = (uint8_t *)(numbers + p->columns);
    enum core_err err = CORE_ERR_NON_FINITE;
    if (pack_numbers(HIP_WEIGHT_F32, numbers, p->columns, bytes)) err = write(context, bytes, 4 * (size_t)p->columns);
    free(numbers);
    return err;
}

// A file of GGUF's has number i of a block beside number i + 16.
static void pack_block(uint8_t scale, const uint8_t *in, uint8_t *out)
{
    out[0] = scale;
    for (uint32_t i = 0; i < BLOCK_BYTES; i++) {
        const uint32_t shift = i % 2 * 4, low = in[i / 2] >> shift, high = in[(i + BLOCK_BYTES) / 2] >> shift;
        out[1 + i] = (uint8_t)((low & 15) | (high & 15) << 4);
    }
}

static void read_row(const struct hf_tensor *t, const struct place *p, uint32_t row, uint8_t *out)
{
    const size_t each = hip_weight_block_size(t->type), blocks = p->columns / BLOCK;
    const size_t at = (p->spread.first + (size_t)row * p->spread.step) * blocks;
    for (size_t i = 0; t->scales && i < blocks; i++)
        pack_block(t->scales[at + i], t->numbers.data + (at + i) * BLOCK_BYTES, out + i * each);
    if (t->scales) return;
    if (!p->spread.turned && !p->spread.columns_apart) {
        memcpy(out, t->numbers.data + place_spread_at(p, row, 0) * each, p->columns * each);
        return;
    }
    for (uint32_t i = 0; i < p->columns; i++)
        memcpy(out + i * each, t->numbers.data + place_spread_at(p, row, i) * each, each);
}

// As they came, but the rotary rows of a head in pairs where GGUF has them so.
static enum core_err write_matrix(const struct hf_tensor *t, const struct place *p, stream_writer_write *write,
                                  void *context)
{
    const size_t size = hip_weight_row_size(t->type, p->columns);
    const uint32_t rows = height_of(p);
    if (!p->pairs && !p->spread.turned && p->spread.step == 1 && !p->spread.apart_each && !p->spread.keys && !t->scales)
        return write(context, t->numbers.data + place_spread_at(p, 0, 0) * hip_weight_block_size(t->type), size * rows);
    uint8_t *row = malloc(size);
    enum core_err err = row ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < rows && !err; i++) {
        read_row(t, p, place_row(p, i), row);
        err = write(context, row, size);
    }
    free(row);
    return err;
}

enum core_err hf_tensor_write(const struct hf_tensor *tensor, const struct place *place, stream_writer_write *write,
                              void *context)
{
    enum core_err err = CORE_ERR_OK;
    if (!place->exact) return write_matrix(tensor, place, write, context);
    for (uint32_t i = 0; i < height_of(place) && !err; i++) err = write_exact(tensor, place, i, write, context);
    return err;
}
