// What it is worth to read several guessed tokens in one pass, with guesses and without, in turns. Only the next token
// of a text that is there may be drawn, so that any model writes it:
//
//   goes on    a text goes on with what is new, mostly (ahead.h)
//   editing    the model is given a text and writes it again with one word in so many bytes replaced (ahead.h)
//   a scout    a text goes on, and a model of a tenth of the size writes ahead (scout.h). It is cut out of the larger
//              one's matrices, so that it takes the time of such a model; 70 % of its guesses are made right
//   its own    the same with the layer that the model brings for it (llm/model/mtp.h)
#include <stdlib.h>
#include <string.h>

#include "bench/answer_model.h"
#include "core/check.h"
#include "core/philox.h"
#include "llm/model/answer/prompt_lookup.h"
#include "llm/model/answer/answer.h"
#include "llm/model/answer/draft_model.h"

enum { TURNS_MAX = 32, LEAST_TURNS = 3, TEXT = 1600, DRAFT_LAYERS = 10 };

struct edit {
    uint32_t *tokens;  // the question's, and then the answer's
    uint32_t prompt, count;
    uint64_t *allowed;
};

static void change(const char *from, char *to, uint32_t every)
{
    static const char *const words[] = {"river", "music", "seven", "garden", "paper", "winter", "stone", "letter"};
    size_t next = every / 2, size = 0;
    for (size_t at = 0, n = 0; at < TEXT; at++) {
        to[size++] = from[at];
        if (at < next || from[at] != ' ') continue;
        while (at + 1 < TEXT && from[at + 1] >= 'a' && from[at + 1] <= 'z') at++;
        const char *word = words[n++ % (sizeof words / sizeof *words)];
        memcpy(to + size, word, strlen(word));
        size += strlen(word);
        next = at + every;
    }
    to[size] = 0;
}

// `every`: 0: the question is the first half of the text, and the answer the other one.
static bool edit_open(struct bench *b, const struct answer_model *m, uint32_t every, struct edit *e)
{
    static char before[TEXT + 1], after[2 * TEXT], question[2 * TEXT];
    const char *path = bench_data(b) ? bench_data(b) : ".cache/data/plays-held-out.txt";
    char why[CONFIG_WHY_SIZE];
    struct tokenizer *t;
    uint32_t *tokens[2];
    size_t counts[2];
    FILE *file = fopen(path, "r");
    const size_t size = file ? fread(before, 1, TEXT, file) : 0;
    if (file) (void)fclose(file);
    if (size < TEXT) bench_say(b, "%s: no text of %d bytes", path, TEXT);
    if (size < TEXT) return false;
    if (every) {
        change(before, after, every);
        snprintf(question, sizeof question, "A text:\n%s\n\nThe same text, corrected:\n", before);
    } else {
        snprintf(question, sizeof question, "%.*s", TEXT / 2, before);
        snprintf(after, sizeof after, "%s", before + TEXT / 2);
    }
    check(!tokenizer_open(&t, model_base_file(m->base), why));
    for (int i = 0; i < 2; i++) {
        const char *text = i ? after : question;
        check(!tokenizer_encode(t, (struct slice){(const uint8_t *)text, strlen(text)}, false, &tokens[i], &counts[i]));
    }
    tokenizer_close(t);
    e->prompt = (uint32_t)counts[0];
    e->count = (uint32_t)(counts[0] + counts[1]);
    e->tokens = realloc(tokens[0], e->count * sizeof *e->tokens);
    e->allowed = calloc(model_base_config(m->base)->vocab / 64 + 1, sizeof *e->allowed);
    check(e->tokens && e->allowed);
    memcpy(e->tokens + counts[0], tokens[1], counts[1] * sizeof *e->tokens);
    free(tokens[1]);
    return true;
}

static void draw(struct answer *a, struct edit *e, uint32_t at)
{
    const uint32_t token = e->tokens[at];
    uint32_t drawn;
    e->allowed[token / 64] = 1ull << token % 64;
    answer_allow(a, e->allowed);
    check(!answer_next(a, &drawn) && drawn == token);
    e->allowed[token / 64] = 0;
}

// Who guesses, for what a pass costs.
struct guesser {
    struct prompt_lookup_cost cost;
    struct draft_model *draft;  // NULL: what stood in the text before does
    struct rng chance;
};

static uint32_t ask_scout(struct guesser *g, const struct answer *a, const struct edit *e, uint32_t at,
                          uint32_t guesses[PROMPT_LOOKUP_MOST])
{
    const struct sampling likeliest = {.top_p = 1};
    const struct logit_bias none = {0};
    struct draft_model_text text = {.tokens = e->tokens,
                                    .count = at,
                                    .prompt = e->prompt,
                                    .sampling = &likeliest,
                                    .bias = &none,
                                    .last_states = answer_last_states(a),
                                    .most = e->count - at};
    bool all_right = true;
    draft_model_look(g->draft, &g->cost, &text, 1, 0, PROMPT_LOOKUP_MOST);
    for (uint32_t i = 0; i < text.guesses; i++) {
        const bool right = rng_u32(&g->chance) % 10 < 7;
        if (all_right) draft_model_learn(g->draft, right);
        all_right &= right;
        guesses[i] = e->tokens[at + i] ^ !right;
    }
    return text.guesses;
}

static void guess(struct guesser *g, struct answer *a, const struct prompt_lookup *ahead, const struct edit *e,
                  uint32_t at)
{
    uint32_t guesses[PROMPT_LOOKUP_MOST], count;
    if (g->draft) {
        count = ask_scout(g, a, e, at, guesses);
    } else {
        struct prompt_lookup_text text = {ahead,
                                          e->count - at < PROMPT_LOOKUP_MOST ? e->count - at : PROMPT_LOOKUP_MOST, 0};
        prompt_lookup_plan(&g->cost, &text, 1, 0, PROMPT_LOOKUP_MOST);
        count = text.guesses;
        prompt_lookup_guess(ahead, e->tokens, at, count, guesses);
    }
    (void)answer_expect(a, guesses, count);
}

// Seconds from the first token to the last; `g` NULL: token by token.
static double write_once(struct answer_reader *reader, struct guesser *g, struct edit *e, uint32_t threads)
{
    struct prompt_lookup ahead = {0};
    struct answer *a;
    check(!answer_open(&a, reader, NULL) && !answer_add(a, e->tokens, e->prompt));
    while (!answer_ready(a)) check(!answers_read(reader, &a, 1));
    const double from = bench_work_now(threads);
    for (uint32_t at = e->prompt; at < e->count;) {
        for (; at < e->count && answer_ready(a); at++) {
            draw(a, e, at);
            prompt_lookup_follow(&ahead, e->tokens, at + 1);
        }
        if (g && at < e->count) guess(g, a, &ahead, e, at);
        check(!answers_read(reader, &a, 1));
    }
    const double taken = bench_work_now(threads) - from;
    answer_close(a);
    return taken;
}

static void compare(struct bench *b, struct answer_reader *reader, struct guesser *g, struct edit *e, uint32_t threads,
                    const char *name)
{
    static double seconds[2][TURNS_MAX];
    double *samples[] = {seconds[0], seconds[1]};
    struct bench_time times[2];
    uint32_t turns = 0;
    for (double end = bench_now() + 10 * bench_seconds(b);
         turns < TURNS_MAX && (turns < LEAST_TURNS || bench_now() < end); turns++)
        for (int plain = 0; plain < 2; plain++)
            seconds[plain][turns] = write_once(reader, plain ? NULL : g, e, threads);
    bench_summary(samples, 2, turns, times);
    const double written = e->count - e->prompt;
    struct bench_row row = {.value = written / times[0].median,
                            .unit = "tokens/s",
                            .spread = times[0].spread,
                            .beside = "token by token",
                            .beside_value = written / times[1].median,
                            .ratio = times[1].ratio,
                            .ratio_spread = times[1].ratio_spread};
    snprintf(row.name, sizeof row.name, "%s, %u thread%s", name, threads, threads == 1 ? "" : "s");
    bench_report(b, &row);
    free(e->tokens);
    free(e->allowed);
}

// A third as wide, and with fewer layers: the first numbers of each matrix.
static struct model_weights cut_out(const struct model_config *large, const struct model_weights *from,
                                    struct model_config *c, struct layer_weights layers[DRAFT_LAYERS])
{
    struct model_weights w = *from;
    *c = *large;
    c->width = large->width / 3 / 32 * 32;
    c->heads = large->heads / 3 ? large->heads / 3 : 1;
    c->kv_heads = 1;
    c->inner = large->inner / 3 / 32 * 32;
    c->layers = DRAFT_LAYERS < large->layers ? DRAFT_LAYERS : large->layers;
    for (uint32_t i = 0; i < c->layers; i++) {
        struct layer_weights *l = &layers[i];
        *l = from->layers[i];
        struct hip_weight *const matrices[PROJECTIONS] = {&l->q, &l->k, &l->v, &l->out, &l->gate, &l->up, &l->down};
        for (int p = 0; p < PROJECTIONS; p++)
            config_projection(c, (enum projection)p, &matrices[p]->rows, &matrices[p]->columns);
        l->q.pairs = l->k.pairs = 0;
        l->attention_norm.columns = l->feed_norm.columns = c->width;
    }
    w.layers = layers;
    w.embedding.columns = w.head.columns = w.final_norm.columns = c->width;
    return w;
}

static void compare_scout(struct bench *b, const struct answer_model *m, struct hip_device *device,
                          struct answer_reader *reader, uint32_t threads)
{
    const struct model_config *large = model_base_config(m->base);
    struct layer_weights layers[DRAFT_LAYERS];
    struct model_config config;
    struct guesser g = {.cost = prompt_lookup_cost(large, false), .chance = rng_from(1, 0)};
    struct edit e;
    if (large->family != FAMILY_LLAMA || !edit_open(b, m, 0, &e)) return;
    const struct model_weights weights = cut_out(large, model_base_weights(m->base), &config, layers);
    const struct answer_options options = {.config = &config, .weights = &weights, .profile = HIP_PROFILE_ANSWER_Q8};
    check(!draft_model_open(&g.draft, device, &options, large));
    compare(b, reader, &g, &e, threads, "a tenth of the size ahead");
    draft_model_close(g.draft);
}

static void compare_next(struct bench *b, const struct answer_model *m, struct hip_device *device,
                         struct answer_reader *reader, uint32_t threads)
{
    const struct model_config *large = model_base_config(m->base);
    const struct draft_layer *next = model_base_next(m->base);
    struct guesser g = {.cost = prompt_lookup_cost(large, false), .chance = rng_from(1, 0)};
    struct edit e;
    if (!next || !edit_open(b, m, 0, &e)) return;
    const struct answer_options options = {
        .config = &next->config, .weights = &next->weights, .profile = HIP_PROFILE_ANSWER_Q8};
    check(!draft_model_open(&g.draft, device, &options, large));
    compare(b, reader, &g, &e, threads, "its own layer ahead");
    draft_model_close(g.draft);
}

int answer_ahead(struct bench *b, const struct answer_model *m, uint32_t threads)
{
    static const uint32_t every[] = {160, 800, 0};
    struct guesser g = {.cost = prompt_lookup_cost(model_base_config(m->base), false)};
    struct hip_device *device;
    struct hip_stream *stream;
    struct answer_reader *reader;
    bench_device(threads, &device, &stream);
    check(!answer_reader_open(&reader, device,
                              &(struct answer_options){.config = model_base_config(m->base),
                                                       .weights = model_base_weights(m->base),
                                                       .profile = HIP_PROFILE_ANSWER_Q8}));
    for (int i = 0; i < 3; i++) {
        struct edit e;
        char name[64];
        if (!edit_open(b, m, every[i], &e)) break;
        snprintf(name, sizeof name, every[i] ? "editing a word in %2$u bytes, %1$s" : "a text that goes on, %1$s",
                 m->form, every[i]);
        compare(b, reader, &g, &e, threads, name);
    }
    compare_scout(b, m, device, reader, threads);
    compare_next(b, m, device, reader, threads);
    answer_reader_close(reader);
    hip_stream_close(stream);
    hip_device_close(device);
    return 0;
}
