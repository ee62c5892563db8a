#include "llm/model/files/unfuse.h"

#include <stdio.h>
#include <string.h>

#include "llm/model/files/family.h"
#include "llm/model/files/error_text.h"

static const struct joined {
    const char *name;      // behind "blk.N."
    const char *parts[3];  // names of its parts in the family tables
} joined[] = {
    {"ssm_in.weight", {"attn_qkv.weight", "attn_gate.weight"}},
    {"attn_qkv_gate.weight", {"attn_qkv.weight", "attn_gate.weight"}},
    {"ssm_beta_alpha.weight", {"ssm_beta.weight", "ssm_alpha.weight"}},
    {"ffn_gate_up_exps.weight", {"ffn_gate_exps.weight", "ffn_up_exps.weight"}},
    {"attn_qkv.weight", {"attn_q.weight", "attn_k.weight", "attn_v.weight"}},
};
enum { BY_KEY, MIXED_AND_GATES, HALVES, HALVES_OF_EXPERTS, HEADS, JOINED };

// The layer's own part of its name; NULL: it is no layer's.
static const char *of_layer(const struct gguf_tensor *t, char room[64])
{
    if (t->name.size >= 64 || t->name.size < 5 || memcmp(t->name.data, "blk.", 4) != 0) return NULL;
    memcpy(room, t->name.data, t->name.size);
    room[t->name.size] = 0;
    const char *dot = strchr(room + 4, '.');
    return dot ? dot + 1 : NULL;
}

// A family that is called so and has the tensor as it is needs nothing.
static bool is_usual(struct slice architecture, const char *name)
{
    bool known = false;
    for (uint32_t i = FAMILY_LLAMA; i < FAMILY_COUNT; i++) {
        const struct family *f = families[i];
        if (strlen(f->name) != architecture.size || memcmp(f->name, architecture.data, architecture.size) != 0)
            continue;
        known = true;
        for (uint32_t k = 0; k < f->of_layer.count; k++)
            if (strcmp(f->of_layer.rows[k].gguf, name) == 0) return true;
    }
    return !known;
}

static int find_joined(const struct gguf *file, const struct gguf_tensor *t, char room[64])
{
    struct slice architecture;
    const char *name = of_layer(t, room);
    if (!name || !gguf_text(file, "general.architecture", &architecture)) return JOINED;
    int which = 0;
    while (which < JOINED && strcmp(joined[which].name, name) != 0) which++;
    return which < JOINED && is_usual(architecture, name) ? JOINED : which;
}

static uint64_t count_of(const struct gguf *file, const char *name, uint64_t missing)
{
    char key[96];
    struct slice architecture = {0};
    uint64_t value;
    (void)gguf_text(file, "general.architecture", &architecture);
    snprintf(key, sizeof key, "%s.%s", error_text_name(architecture).text, name);
    return gguf_whole(file, key, &value) && value <= 1 << 16 ? value : missing;
}

// Rows of each piece, all of which must fill the tensor.
static bool measure(const struct gguf *file, int which, uint64_t rows, struct unfuse *a)
{
    const uint64_t keys = count_of(file, "ssm.group_count", 0), heads = count_of(file, "ssm.time_step_rank", 0);
    const uint64_t state = count_of(file, "ssm.state_size", 0), queries = count_of(file, "attention.head_count", 0);
    const uint64_t width = count_of(file, "embedding_length", 0);
    const uint64_t head = count_of(file, "attention.key_length", queries ? width / queries : 0);
    const uint64_t shared = count_of(file, "attention.head_count_kv", queries);
    const uint64_t values = keys && heads % keys == 0 ? heads / keys * state : 0;
    const struct {
        uint64_t groups, rows[UNFUSE_PIECES];
        uint32_t to[UNFUSE_PIECES];
    } ways[] = {
        [BY_KEY] = {keys, {state, state, values, values}, {0, 0, 0, 1}},
        [MIXED_AND_GATES] = {1, {(2 * keys + heads) * state, heads * state}, {0, 1}},
        [HALVES] = {1, {rows / 2, rows / 2}, {0, 1}},
        [HALVES_OF_EXPERTS] = {1, {rows / 2, rows / 2}, {0, 1}},
        [HEADS] = {1, {queries * head, shared * head, shared * head}, {0, 1, 2}},
    };
    uint64_t all = 0;
    a->groups = (uint32_t)ways[which].groups;
    for (a->pieces = 0; a->pieces < UNFUSE_PIECES && ways[which].rows[a->pieces]; a->pieces++) {
        a->rows[a->pieces] = (uint32_t)ways[which].rows[a->pieces];
        a->to[a->pieces] = ways[which].to[a->pieces];
        all += ways[which].rows[a->pieces];
    }
    return a->pieces >= 2 && all * ways[which].groups == rows;
}

enum core_err unfuse_of(const struct gguf *file, const struct gguf_tensor *t, struct unfuse *out, char *why)
{
    char room[64];
    const int which = find_joined(file, t, room);
    *out = (struct unfuse){0};
    if (which == JOINED) return CORE_ERR_OK;
    for (uint32_t i = 0; i < 3 && joined[which].parts[i]; i++) out->names[out->count++] = joined[which].parts[i];
    if (t->dimensions == (which == HALVES_OF_EXPERTS ? 3 : 2) && t->size[1] <= UINT32_MAX &&
        measure(file, which, t->size[1], out))
        return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_MALFORMED,
                          "shape mismatch: tensor '%s' has %llu rows, which don't fit the file's metadata",
                          error_text_name(t->name).text, (unsigned long long)t->size[1]);
}

bool unfuse_any(const struct gguf *file)
{
    uint32_t count;
    char room[64];
    const struct gguf_tensor *t = gguf_tensors(file, &count);
    for (uint32_t i = 0; i < count; i++)
        if (find_joined(file, &t[i], room) != JOINED) return true;
    return false;
}

void unfuse_put(const struct gguf_tensor *t, const struct unfuse *a, struct gguf_writer *w)
{
    char room[64], name[96];
    const int layer = (int)(of_layer(t, room) - room);
    for (uint32_t i = 0; i < a->count; i++) {
        uint32_t rows = 0;
        for (uint32_t p = 0; p < a->pieces; p++) rows += a->to[p] == i ? a->groups * a->rows[p] : 0;
        snprintf(name, sizeof name, "%.*s%s", layer, room, a->names[i]);
        if (t->dimensions == 3)
            gguf_put_matrices(w, name, t->type, (uint32_t)t->size[0], rows, (uint32_t)t->size[2]);
        else
            gguf_put_tensor(w, name, t->type, (uint32_t)t->size[0], rows);
    }
}

// One piece of all groups of a matrix.
static enum core_err write_piece(const uint8_t *matrix, size_t row, const struct unfuse *a, uint32_t piece,
                                 stream_writer_write *write, void *context)
{
    uint32_t each = 0, before = 0;
    enum core_err err = CORE_ERR_OK;
    for (uint32_t p = 0; p < a->pieces; p++) {
        before += p < piece ? a->rows[p] : 0;
        each += a->rows[p];
    }
    for (uint32_t g = 0; g < a->groups && !err; g++)
        err = write(context, matrix + ((size_t)g * each + before) * row, a->rows[piece] * row);
    return err;
}

enum core_err unfuse_write(const struct gguf_tensor *t, const struct unfuse *a, stream_writer_write *write,
                           void *context)
{
    const size_t row = hip_weight_row_size(t->type, (uint32_t)t->size[0]), matrix = t->size[1] * row;
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < a->count && !err; i++) {
        uint64_t size = 0;
        for (uint64_t m = 0; m < t->size[2] && !err; m++)
            for (uint32_t p = 0; p < a->pieces && !err; p++) {
                if (a->to[p] != i) continue;
                err = write_piece(t->data.data + m * matrix, row, a, p, write, context);
                size += (uint64_t)a->groups * a->rows[p] * row;
            }
        if (!err) err = gguf_end_data(size, write, context);
    }
    return err;
}
