#include "llm/model/answer/answer_parts.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/places.h"
#include "runs/train/update/streams.h"
#include "llm/model/tensors.h"

// Far below all logits, and still a number at the coldest temperature.
static const float never_drawn = -1e30f;

// --- The reader ---

static struct model_config config_of(const struct answer_options *o)
{
    struct model_config c = *o->config;
    const uint32_t most = o->context ? o->context : ANSWER_CONTEXT;
    c.context = c.context < most ? c.context : most;
    return c;
}

// Numbers that a row takes with it to other peers at most.
static uint32_t widest_row(const struct model_config *c)
{
    uint32_t most = c->width;
    for (uint32_t i = 0; i < c->layers; i++) most = config_row(c, i) > most ? config_row(c, i) : most;
    return most;
}

static uint32_t rows_of(const struct answer_options *o, const struct model_config *c)
{
    if (o->rows) return o->rows;
    const uint32_t rows = ANSWER_ROWS < c->context ? ANSWER_ROWS : c->context;
    const uint32_t most = PASSED_MOST / (widest_row(c) * (uint32_t)sizeof(float));
    return o->distributed && most < rows ? most : rows;
}

static struct model_part part_of(const struct answer_options *o)
{
    return o->part.end || o->part.ends ? o->part : config_whole(o->config);
}

static struct buffers take_buffers(struct workspace *w, const struct model_config *c, uint32_t rows, bool ends,
                                   bool follows)
{
    const uint64_t drawn = ends ? ANSWERS_MAX : 0;
    struct buffers b = {0};
    b.cosines = workspace_take(w, forward_table_elements(c));
    b.sines = workspace_take(w, forward_table_elements(c));
    b.tokens = workspace_take(w, rows);
    b.places = workspace_take(w, rows * PLACES_ROW_SIZE / sizeof(float));
    b.shared = workspace_take_shared(w, c, rows);
    b.head.x = workspace_take(w, drawn * c->width);
    b.head.rstd = workspace_take(w, drawn);
    b.head.normed = workspace_take(w, drawn * c->width);
    b.head.logits = workspace_take(w, drawn * c->vocab);
    b.joined = follows ? workspace_take(w, 2 * (uint64_t)rows * c->width) : NULL;
    return b;
}

static uint64_t device_memory(const struct model_config *c, uint32_t rows, bool ends, bool follows)
{
    struct workspace measured = {0};
    (void)take_buffers(&measured, c, rows, ends, follows);
    return measured.used;
}

static bool follows(const struct answer_options *o)
{
    return o->weights && o->weights->join.data;
}

uint64_t answer_reader_memory(const struct answer_options *options)
{
    const struct model_config c = config_of(options);
    return sizeof(struct answer_reader) +
           device_memory(&c, rows_of(options, &c), part_of(options).ends, follows(options)) + model_views_memory(&c) +
           c.vocab * (sizeof(float) + sizeof(struct sample_candidate));
}

static enum core_err open_host(struct answer_reader *r)
{
    r->host_stream = r->stream;
    const bool host = hip_stream_on_host(r->stream);
    if (r->distributed && (!host || r->row_values > r->config.width)) {
        r->passed = malloc((size_t)r->rows * r->row_values * sizeof *r->passed);
        if (!r->passed) return CORE_ERR_NO_MEMORY;
    }
    if (host) return CORE_ERR_OK;
    r->host_stream = NULL;
    r->places = malloc(r->rows * PLACES_ROW_SIZE);
    if (!r->places) return CORE_ERR_NO_MEMORY;
    const enum core_err err = hip_device_open("cpu", NULL, &r->host);
    return err ? err : hip_stream_open(r->host, &r->host_stream);
}

static enum core_err open_device(struct answer_reader *r, const struct answer_options *options)
{
    const struct model_config *c = &r->config;
    enum core_err err = hip_stream_open(r->device, &r->stream);
    if (!err) err = hip_alloc(r->device, device_memory(c, r->rows, r->part.ends, follows(options)), &r->memory);
    if (!err) err = model_views_open(&r->views, c, options->weights);
    if (!err) err = model_views_bring(&r->views, c, r->device, r->stream, false);
    if (!err) err = open_host(r);
    if (err) return err;
    struct workspace w = {.base = r->memory};
    r->buffers = take_buffers(&w, c, r->rows, r->part.ends, follows(options));
    for (uint32_t i = 0; i < c->layers; i++) r->layers[i] = r->buffers.shared;
    r->pass_template = (struct forward){.config = c,
                                        .stream = r->stream,
                                        .weights = &r->views.weights,
                                        .cosines = r->buffers.cosines,
                                        .sines = r->buffers.sines,
                                        .layers = r->layers,
                                        .places = r->host ? r->buffers.places : NULL};
    hip_stream_profile(r->stream, options->profile);
    return forward_tables(r->stream, c, &options->weights->rope_factors, r->buffers.cosines, r->buffers.sines);
}

enum core_err answer_reader_open(struct answer_reader **out, struct hip_device *device,
                                 const struct answer_options *options)
{
    check(options->config->layers <= CONFIG_LAYERS_MAX);
    struct answer_reader *r = calloc(1, sizeof *r);
    if (!r) return CORE_ERR_NO_MEMORY;
    r->config = config_of(options);
    r->part = part_of(options);
    r->rows = rows_of(options, &r->config);
    r->row_values = widest_row(&r->config);
    r->device = device;
    r->kv_type = options->kv_type;
    r->distributed = options->distributed;
    r->slides = options->slides;
    r->draws_bytes = options->draws_bytes;
    r->likelihoods = malloc(r->config.vocab * sizeof *r->likelihoods);
    r->room = malloc(r->config.vocab * sizeof *r->room);
    enum core_err err = r->likelihoods && r->room ? open_device(r, options) : CORE_ERR_NO_MEMORY;
    if (err) {
        answer_reader_close(r);
        return err;
    }
    *out = r;
    return CORE_ERR_OK;
}

void answer_reader_close(struct answer_reader *reader)
{
    if (!reader) return;
    if (reader->memory) hip_free(reader->device, reader->memory);
    if (reader->host) hip_stream_close(reader->host_stream);
    hip_device_close(reader->host);
    hip_stream_close(reader->stream);
    model_views_close(&reader->views);
    if (reader->host) free(reader->after_guesses);
    free(reader->passed);
    free(reader->places);
    free(reader->likelihoods);
    free(reader->room);
    free(reader);
}

// --- An answer ---

uint64_t answer_memory(const struct answer_options *options)
{
    const struct model_config c = config_of(options);
    const struct model_part part = part_of(options);
    return sizeof(struct answer) + kv_cache_memory(&c, part.end - part.from, options->kv_type) +
           recurrence_memory(&c, part.end - part.from) + c.context * sizeof(int32_t) + c.vocab * sizeof(float);
}

static enum core_err bring_adapter(struct answer_reader *r, const float *adapter, const float **out)
{
    struct gpu_adapter *to = NULL;
    *out = adapter;
    if (!adapter || !r->host) return CORE_ERR_OK;
    for (struct gpu_adapter *b = r->adapters; b < r->adapters + ANSWERS_MAX && (!to || !to->answers); b++)
        if (!b->answers || b->host == adapter) to = b;
    check(to);
    const size_t size = tensors_elements(&r->config) * sizeof *adapter;
    void *device = to->device;
    enum core_err err = to->answers ? CORE_ERR_OK : hip_alloc(r->device, size, &device);
    if (err) return err;
    if (!to->answers) hip_upload(r->stream, device, adapter, size);
    *to = (struct gpu_adapter){adapter, device, to->answers + 1};
    *out = device;
    return CORE_ERR_OK;
}

static void give_back_adapter(struct answer_reader *r, const float *adapter)
{
    for (struct gpu_adapter *b = r->adapters; adapter && b < r->adapters + ANSWERS_MAX; b++)
        if (b->answers && b->device == adapter && --b->answers == 0) hip_free(r->device, b->device);
}

static void take_number(struct answer *a)
{
    struct answer_reader *r = a->reader;
    while (a->number < ANSWERS_MAX && r->open >> a->number & 1) a->number++;
    check(a->number < ANSWERS_MAX);
    r->open |= 1ull << a->number;
    r->over &= ~(1ull << a->number);  // peers with an older text of this number start a new one
}

enum core_err answer_open(struct answer **out, struct answer_reader *reader, const float *adapter)
{
    check(!adapter || reader->config.adapter.rank);
    struct answer *a = calloc(1, sizeof *a);
    if (!a) return CORE_ERR_NO_MEMORY;
    a->reader = reader;
    a->sampling.top_p = 1;
    if (reader->distributed) take_number(a);
    a->tokens = malloc(reader->config.context * sizeof *a->tokens);
    a->logits = a->now = malloc(reader->config.vocab * sizeof *a->logits);
    enum core_err err = a->tokens && a->logits ? bring_adapter(reader, adapter, &a->adapter) : CORE_ERR_NO_MEMORY;
    if (!err) err = answer_state_open(&a->state, reader->device, &reader->pass_template, reader->part, reader->kv_type);
    if (err) {
        answer_close(a);
        return err;
    }
    *out = a;
    return CORE_ERR_OK;
}

void answer_close(struct answer *answer)
{
    if (!answer) return;
    if (answer->reader->distributed) {
        answer->reader->open &= ~(1ull << answer->number);
        answer->reader->over |= 1ull << answer->number;
    }
    give_back_adapter(answer->reader, answer->adapter);
    answer_state_close(&answer->state, answer->reader->device);
    free(answer->layered.x);
    free(answer->tokens);
    free(answer->logits);
    free(answer);
}

enum core_err answer_sample_by(struct answer *answer, const struct sampling *sampling, uint32_t drawn)
{
    enum core_err err = sampling_check(sampling);
    if (err) return err;
    answer->sampling = *sampling;
    answer->drawn = drawn;
    return CORE_ERR_OK;
}

// The text ends with its own last token; the state of processed guesses, and of rows between two layers, is discarded.
static void forget_guesses(struct answer *a)
{
    if (a->last_states.end > a->length) a->last_states.end = a->length;
    if (a->state.read > a->length) answer_state_cut(&a->state, a->length);
    a->expected = a->length;
    a->layered.next = 0;
}

enum core_err answer_add(struct answer *answer, const uint32_t *tokens, size_t count)
{
    const struct model_config *c = &answer->reader->config;
    if (count > c->context - answer->length) return CORE_ERR_LIMIT;
    for (size_t i = 0; i < count; i++)
        if (tokens[i] >= c->vocab) return CORE_ERR_MALFORMED;
    forget_guesses(answer);
    for (size_t i = 0; i < count; i++) answer->tokens[answer->length++] = (int32_t)tokens[i];
    answer->expected = answer->length;
    return CORE_ERR_OK;
}

void answer_guess(struct answer *answer, const struct text_outputs *outputs)
{
    check(!answer->length && !answer->reader->distributed);
    answer->outputs = *outputs;
}

uint32_t answer_length(const struct answer *answer)
{
    return answer->length;
}

uint32_t answer_read(const struct answer *answer)
{
    return answer->state.read;
}

void answer_mark(struct answer *answer)
{
    recurrence_mark(&answer->state.past, answer->state.read);
}

void answer_keep(struct answer *answer, uint32_t tokens)
{
    check(tokens <= answer->length);
    const bool same = tokens == answer->length && answer->now == answer->logits;
    forget_guesses(answer);
    if (same) return;
    answer->length = answer->expected = tokens;
    if (answer->last_states.end > tokens) answer->last_states.end = tokens;
    // The last token is processed again, because the logits are for a later one.
    answer_state_cut(&answer->state, tokens ? tokens - 1 : 0);
}

enum core_err answer_become(struct answer *answer, const uint32_t *tokens, uint32_t count)
{
    const uint32_t common = answer_common(answer, tokens, count), known = common < count ? common : count - 1;
    if (answer->state.read > known) answer_state_cut(&answer->state, known);
    answer->length = answer->expected = common;
    if (answer->last_states.end > known) answer->last_states.end = known;
    const enum core_err err = answer_add(answer, tokens + common, count - common);
    if (err) answer_keep(answer, 0);
    return err;
}

enum core_err answer_begin_as(struct answer *answer, const struct answer *other, uint32_t tokens)
{
    check(answer->reader == other->reader && !answer->reader->distributed);
    check(!answer->length && tokens && tokens <= other->length);
    // The last one is read for the logits, as after answer_keep.
    enum core_err err = answer_state_copy(&answer->state, &other->state, tokens - 1);
    if (err) return err;
    memcpy(answer->tokens, other->tokens, tokens * sizeof *answer->tokens);
    answer->length = answer->expected = tokens;
    return CORE_ERR_OK;
}

bool answers_last(const struct answer_reader *reader)
{
    return !reader->distributed && !reader->slides && !reader->config.form.attend_every && !reader->config.form.reads;
}

size_t answer_chunk_size(const struct answer *answer, uint32_t tokens)
{
    return kv_cache_size(&answer->state.cache, tokens);
}

enum core_err answer_save(const struct answer *answer, uint32_t chunk, uint32_t tokens, uint8_t *out)
{
    check(answers_last(answer->reader) && chunk * HIP_CHUNK + tokens <= answer->state.read);
    return kv_cache_save(&answer->state.cache, chunk, tokens, out);
}

enum core_err answer_load(struct answer *answer, uint32_t chunk, uint32_t tokens, uint32_t known, const uint8_t *bytes)
{
    const uint32_t read = chunk * HIP_CHUNK + known;
    check(answers_last(answer->reader) && known <= tokens && answer->state.read >= chunk * HIP_CHUNK);
    check(answer->state.read < read && read < answer->length);
    const enum core_err err = kv_cache_load(&answer->state.cache, chunk, tokens, bytes);
    if (!err) answer->state.read = read;
    return err;
}

const uint32_t *answer_text(const struct answer *answer)
{
    return (const uint32_t *)answer->tokens;
}

uint32_t answer_common(const struct answer *answer, const uint32_t *tokens, size_t count)
{
    uint32_t common = 0;
    while (common < answer->length && common < count && (uint32_t)answer->tokens[common] == tokens[common]) common++;
    return common;
}

bool answer_ready(const struct answer *answer)
{
    return answer->length && answer->state.read >= answer->length;
}

const float *answer_logits(const struct answer *answer)
{
    check(answer->state.read && answer->length <= answer->state.read + 1);
    return answer->now;
}

uint32_t answer_expect(struct answer *answer, const uint32_t *tokens, uint32_t count)
{
    const struct answer_reader *r = answer->reader;
    const struct model_config *c = &r->config;
    forget_guesses(answer);
    const uint32_t recurs =
        (r->distributed ? RECURRENCE_SPAN - 1 : RECURRENCE_ROWS) - 1;  // others aren't told of guesses
    const uint32_t most = c->form.attend_every ? recurs : ANSWERS_MAX;
    if (r->slides || answer->outputs.next || answer->state.read + 1 != answer->length) return 0;
    if (count > most) count = most;
    if (count > c->context - answer->length) count = c->context - answer->length;
    for (uint32_t i = 0; i < count && tokens[i] < c->vocab; i++)
        answer->tokens[answer->expected++] = (int32_t)tokens[i];
    return answer->expected - answer->length;
}

struct answer_states answer_last_states(const struct answer *answer)
{
    const bool there =
        answer->last_states_pass == answer->reader->passes && answer->last_states.from < answer->last_states.end;
    return there ? answer->last_states : (struct answer_states){0};
}

void answer_follow(struct answer *answer, const float *rows, uint32_t before)
{
    check(answer->reader->buffers.joined);
    answer->follows = (struct followed){.rows = rows};
    answer->before = before;
}

// --- The next token ---

void answer_bias(struct answer *answer, const struct logit_bias *bias, uint32_t written)
{
    check(answer_ready(answer) && written <= answer->length);
    logit_bias_apply(bias, answer->tokens, written, answer->length, answer->now, answer->reader->likelihoods);
}

void answer_allow(struct answer *answer, const uint64_t *bits)
{
    check(answer_ready(answer));
    for (uint32_t i = 0; i < answer->reader->config.vocab; i++)
        if (!(bits[i / 64] >> i % 64 & 1)) answer->now[i] = never_drawn;
}

static enum core_err draw(struct answer *a, uint32_t *token)
{
    struct answer_reader *r = a->reader;
    const struct sampling *s = &a->sampling;
    const uint32_t vocab = r->config.vocab;
    enum core_err err = sample_likeliest(a->now, vocab, token);
    if (!err && r->draws_bytes) {
        const struct philox_block block = stream_block(s->seed, STREAM_GENERATE, a->drawn, 0);
        *token = sample_byte(a->now, vocab, *token, s->temperature, block.word[0]);
    }
    if (err || r->draws_bytes || s->temperature < SAMPLING_COLDEST) return err;
    hip_likelihood(
        r->host_stream,
        &(struct hip_likelihood){.x = a->now, .y = r->likelihoods, .count = vocab, .factor = 1.0f / s->temperature});
    err = hip_stream_wait(r->host_stream);
    if (err) return err;
    const struct philox_block block = stream_block(s->seed, STREAM_ANSWER, a->before + a->length, 0);
    *token = sample_draw(s, r->likelihoods, vocab, (uint64_t)block.word[1] << 32 | block.word[0], r->room);
    return CORE_ERR_OK;
}

// The continuation depends on at least the last half of a context.
static void slide(struct answer *a)
{
    const uint32_t kept = a->reader->config.context / 2;
    memmove(a->tokens, a->tokens + a->length - kept, kept * sizeof *a->tokens);
    a->length = a->expected = kept;
    a->last_states.end = 0;
    answer_state_cut(&a->state, 0);
}

enum core_err answer_next(struct answer *answer, uint32_t *token)
{
    const bool full = answer->length == answer->reader->config.context;
    check(answer_ready(answer));
    if (full && !answer->reader->slides) return CORE_ERR_LIMIT;
    enum core_err err = draw(answer, token);
    if (err) return err;
    if (full) slide(answer);
    answer->drawn++;
    if (answer->state.read <= answer->length || (uint32_t)answer->tokens[answer->length] != *token)
        return answer_add(answer, token, 1);
    answer->now = answer->guessed;
    answer->guessed += answer->reader->config.vocab;
    answer->length++;
    return CORE_ERR_OK;
}
