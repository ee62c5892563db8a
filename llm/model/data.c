#include "llm/model/data.h"

#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "core/wide.h"
#include "runs/train/update/streams.h"

struct dataset data_split(const uint8_t *text, uint64_t size)
{
    uint64_t held = size / 10;
    const uint8_t *end = text ? text + (size - held) : NULL;
    return (struct dataset){.train = text, .train_size = size - held, .held_out = end, .held_out_size = held};
}

void data_take_list(struct dataset *data)
{
    data->list = (struct slice){data->train, data->train_size};
    data->train = data->held_out;
    data->train_size = data->held_out_size;
}

uint32_t data_token_size(const struct model_config *config)
{
    return config->family == FAMILY_BYTES ? 1 : sizeof(uint32_t);
}

static uint32_t wide_token(const uint8_t *tokens, uint64_t index)
{
    const uint8_t *t = tokens + index * sizeof(uint32_t);
    return t[0] | (uint32_t)t[1] << 8 | (uint32_t)t[2] << 16 | (uint32_t)t[3] << 24;
}

uint32_t data_token(const struct model_config *config, const uint8_t *tokens, uint64_t index)
{
    return config->family == FAMILY_BYTES ? tokens[index] : wide_token(tokens, index);
}

bool data_row_next(const uint8_t *window, uint32_t size, struct data_row *row)
{
    for (uint32_t at = row->end; at < size;) {
        if (!(wide_token(window, at++) & DATA_ROW)) continue;
        if (!row->end) row->opening = at - 1;
        row->from = at - 1;
        for (row->end = at; at < size && !(wide_token(window, at) & DATA_ROW); at++)
            if (!(wide_token(window, at) & DATA_ONLY_READ)) row->end = at + 1;
        if (row->end - row->from > 1) return true;
    }
    return false;
}

static uint64_t packed_window(const struct model_config *config, const uint8_t *tokens, uint64_t bytes)
{
    const uint64_t count = bytes / sizeof(uint32_t);
    uint64_t window = 1;
    if (config->family == FAMILY_BYTES || !count || !(wide_token(tokens, 0) & DATA_WINDOW)) return 0;
    while (window < count && !(wide_token(tokens, window) & DATA_WINDOW)) window++;
    return window;
}

uint64_t data_packed(const struct dataset *data, const struct model_config *config)
{
    return packed_window(config, data->train, data->train_size);
}

// Are both parts made of this model's windows, or neither packed?
static bool packed_alike(const struct dataset *data, const struct model_config *config)
{
    const uint64_t window = data_packed(data, config), size = window * sizeof(uint32_t);
    if (window != packed_window(config, data->held_out, data->held_out_size)) return false;
    return !window || (window == config->context + 1 && !(data->train_size % size) && !(data->held_out_size % size));
}

static enum core_err check_tokens(const struct model_config *config, const uint8_t *tokens, uint64_t count,
                                  const struct text_index *index, char *why)
{
    struct text_index own = {0};
    if (config->family == FAMILY_BYTES) return CORE_ERR_OK;
    enum core_err err = index ? CORE_ERR_OK : text_index_make(&own, tokens, count);
    const struct text_index seen = index ? *index : own;
    text_index_free(&own);
    if (err || seen.largest < config->vocab) return err;
    snprintf(why, CONFIG_WHY_SIZE,
             "token %llu of the data is %u, but the vocabulary has %u: the data was tokenized for another model",
             (unsigned long long)seen.largest_at, seen.largest, config->vocab);
    return CORE_ERR_MALFORMED;
}

enum core_err data_check(const struct dataset *data, const struct model_config *config, char *why)
{
    const uint64_t window = (uint64_t)config->context + 1, unit = data_token_size(config);
    const uint64_t train = data->train_size / unit, held_out = data->held_out_size / unit;
    if (train < window || held_out < window) {
        snprintf(why, CONFIG_WHY_SIZE, "the %s part of the text has %llu %s; a sequence of this model needs %llu",
                 train < window ? "training" : "held-out", (unsigned long long)(train < window ? train : held_out),
                 unit == 1 ? "bytes" : "tokens", (unsigned long long)window);
        return CORE_ERR_TOO_SHORT;
    }
    if (!packed_alike(data, config)) {
        snprintf(why, CONFIG_WHY_SIZE, "the data's rows aren't packed for a context of %u tokens", config->context);
        return CORE_ERR_MALFORMED;
    }
    enum core_err err = check_tokens(config, data->train, train, data->train_index, why);
    return err ? err : check_tokens(config, data->held_out, held_out, data->held_out_index, why);
}

struct dataset data_by_learned(const struct dataset *data, const struct model_config *config, bool wanted)
{
    struct dataset chosen = *data;
    chosen.by_learned = wanted && config->family != FAMILY_BYTES;
    check(!chosen.by_learned || (data->train_index && data->held_out_index));
    return chosen;
}

// The high half of the product: uniform but for a bias below count / 2^64.
static uint64_t one_of(uint64_t random, uint64_t count)
{
    return (uint64_t)((unsigned __int128)random * count >> 64);
}

// Any token that is learned, at any place of the window.
static uint64_t start_by_learned(const struct dataset *data, uint32_t context, uint64_t last,
                                 const struct philox_block *b)
{
    const uint64_t random = (uint64_t)b->word[1] << 32 | b->word[0];
    const uint64_t at = text_index_find(data->train_index, data->train, one_of(random, data->train_index->learned));
    const uint64_t before = 1 + ((uint64_t)b->word[2] * context >> 32), start = at > before ? at - before : 0;
    return start < last ? start : last;
}

uint64_t data_windows(const struct dataset *data, const struct model_config *config)
{
    const uint64_t size = data->train_size / data_token_size(config), context = config->context;
    return data_packed(data, config) ? size / (context + 1) : (size + context - 2) / context;
}

uint64_t data_window_start(const struct dataset *data, const struct model_config *config, uint64_t index)
{
    const uint64_t last = data->train_size / data_token_size(config) - config->context - 1;
    const uint64_t start = index * (config->context + (data_packed(data, config) ? 1 : 0));
    return start < last ? start : last;
}

void data_batch(const struct dataset *data, const struct model_config *config, uint64_t seed, uint32_t round,
                uint32_t step, uint32_t slot, uint8_t *tokens)
{
    const uint64_t window = (uint64_t)config->context + 1, unit = data_token_size(config);
    const uint64_t size = data->train_size / unit;
    check(size >= window && slot < 1u << 31);
    const uint64_t starts = size - window + 1;
    const bool by_learned = data->by_learned && data->train_index->learned > 0, packed = data_packed(data, config);
    for (uint32_t i = 0; i < config->batch; i++) {
        // `batch` is below 2^16, a slot below 2^31: together below the stream's 2^56.
        struct philox_block b = stream_block(seed, STREAM_DATA, (uint64_t)round << 32 | step, (uint64_t)slot << 16 | i);
        const uint64_t random = (uint64_t)b.word[1] << 32 | b.word[0];
        const uint64_t start = packed       ? one_of(random, size / window) * window
                               : by_learned ? start_by_learned(data, config->context, starts - 1, &b)
                                            : one_of(random, starts);
        memcpy(tokens + i * window * unit, data->train + start * unit, window * unit);
    }
}

uint64_t data_held_out_windows(const struct dataset *data, const struct model_config *config, uint64_t wanted)
{
    const uint64_t size = data->held_out_size / data_token_size(config);
    if (size < (uint64_t)config->context + 1) return 0;
    uint64_t all = data_packed(data, config) ? size / (config->context + 1) : (size - 1) / config->context;
    return wanted == 0 || wanted > all ? all : wanted;
}

uint64_t data_held_out_start(const struct dataset *data, const struct model_config *config, uint64_t windows,
                             uint64_t index)
{
    uint64_t all = data_held_out_windows(data, config, 0);
    check(windows > 0 && windows <= all && index < windows);
    if (data_packed(data, config))
        return (uint64_t)wide_divide((unsigned __int128)index * all, windows) * (config->context + 1);
    if (data->by_learned && data->held_out_index->learned > 0) {
        // Every so many learned tokens one, and the window that has it where all lie side by side.
        const uint64_t number =
            (uint64_t)wide_divide((unsigned __int128)data->held_out_index->learned * (2 * index + 1), 2 * windows);
        const uint64_t at = text_index_find(data->held_out_index, data->held_out, number);
        const uint64_t start = (at - 1) / config->context * config->context,
                       last = data->held_out_size / data_token_size(config) - config->context - 1;
        return start < last ? start : last;
    }
    return (uint64_t)wide_divide((unsigned __int128)index * all, windows) * config->context;
}

uint32_t epoch_batch(const struct epoch_share *share, const struct dataset *data, const struct model_config *config,
                     uint64_t seed, uint32_t step, uint8_t *tokens)
{
    const uint64_t unit = data_token_size(config), size = (config->context + UINT64_C(1)) * unit;
    const uint32_t windows = (uint32_t)data_windows(data, config);
    struct epoch_ranges now = {0};
    uint32_t count = 0;
    epoch_ranges_append(&now, &share->positions, (uint64_t)step * config->batch, config->batch);
    for (uint32_t i = 0; i < now.count; i++) {
        for (uint32_t position = now.range[i].from; position < now.range[i].end; position++) {
            const uint64_t start = data_window_start(data, config, epoch_window(seed, windows, position));
            memcpy(tokens + count++ * size, data->train + start * unit, size);
        }
    }
    return count;
}
