// Texts encoded by other members: sent in portions that become smaller towards the end, so that all members finish at
// about the same time.
#include <stdlib.h>
#include <string.h>

#include "llm/jobs/serve/texts.h"
#include "llm/node/inference/read_parts.h"

enum { LEAST = 512, MOST = 4096 };  // tokens in a portion

uint32_t read_next(const struct read_request *a, bool others)
{
    for (uint32_t i = 0; i < a->count; i++) {
        const uint32_t at = others ? a->count - 1 - i : i;
        if (a->whose[at] == (others ? TEXT_THERE : TEXT_WAITS)) return at;
    }
    return a->count;
}

void read_forget(struct reading *w, const struct read_request *a)
{
    for (struct given *g = w->given; g < w->given + sizeof w->given / sizeof *w->given; g++)
        if (g->of == a) g->of = NULL;
}

// ---- received vectors ----

static struct given *find_given(struct reading *w, uint64_t serial)
{
    for (struct given *g = w->given; g < w->given + sizeof w->given / sizeof *w->given; g++)
        if (g->of && g->serial == serial) return g;
    return NULL;
}

// True: that has completed the request.
static bool take_remote_vectors(struct reading *w, const struct given *g, const struct encoder_result *h)
{
    struct read_request *a = g->of;
    const size_t width = w->encoder.width;
    const bool good = h->numbers && h->count == (g->end - g->first) * width;
    if (!a->left) return false;
    for (uint32_t i = g->first; i < g->end; i++) {
        if (a->whose[i] != TEXT_THERE) continue;  // this peer has encoded it meanwhile
        a->whose[i] = good ? TEXT_MADE : TEXT_WAITS;
        if (good) memcpy(a->numbers + i * width, h->numbers + (i - g->first) * width, width * sizeof *h->numbers);
        a->left -= good;
    }
    if (!a->left) read_finish(w, a);
    return !a->left;
}

// ---- distributing texts ----

static uint64_t tokens_left(const struct read_request *a)
{
    uint64_t tokens = 0;
    for (uint32_t i = 0; i < a->count; i++)
        if (a->whose[i] == TEXT_WAITS) tokens += a->texts[i].count;
    return tokens;
}

// The request with the most tokens left.
static struct read_request *longest(struct reading *w, uint64_t *tokens)
{
    struct read_request *best = NULL;
    *tokens = 0;
    pthread_mutex_lock(&w->runner.mutex);
    for (struct runner_request *at = w->runner.first; at; at = at->next) {
        struct read_request *a = (struct read_request *)at;
        const uint64_t left = a->begun && !a->over && !at->dropped ? tokens_left(a) : 0;
        if (left <= *tokens) continue;
        *tokens = left;
        best = a;
    }
    pthread_mutex_unlock(&w->runner.mutex);
    return best;
}

// Takes consecutive texts, starting with the first waiting one.
static bool give(struct reading *w, struct given *g, struct read_request *a, uint64_t most)
{
    struct serve_text texts[TEXTS_MAX];
    uint64_t tokens = 0;
    *g = (struct given){.first = read_next(a, false), .serial = w->serial + 1};
    for (g->end = g->first; g->end < a->count && g->end - g->first < TEXTS_MAX; g->end++) {
        const struct embedding *m = &a->texts[g->end];
        if (a->whose[g->end] != TEXT_WAITS || (tokens && tokens + m->count > most)) break;
        texts[g->end - g->first] = (struct serve_text){m->tokens, m->count, m->second};
        tokens += m->count;
    }
    const size_t size = 4 + 8 * (g->end - g->first) + 4 * tokens;
    uint8_t *bytes = malloc(size);
    struct writer out = writer_over(bytes, size);
    if (bytes) texts_write(&out, texts, g->end - g->first);
    if (!bytes || !remote_encoders_give(w->options.remote, g->serial, bytes, size)) {
        free(bytes);
        return false;
    }
    w->serial++;
    memset(a->whose + g->first, TEXT_THERE, g->end - g->first);
    g->of = a;
    return true;
}

bool read_share(struct reading *w)
{
    struct encoder_result h;
    bool ended = false;
    while (remote_encoders_take(w->options.remote, &h)) {
        struct given *g = find_given(w, h.serial);
        if (g) ended |= take_remote_vectors(w, g, &h);
        if (g) g->of = NULL;
        free(h.numbers);
    }
    for (uint32_t there = remote_encoders_free(w->options.remote); there && !ended; there--) {
        uint64_t tokens;
        struct read_request *a = longest(w, &tokens);
        struct given *g = w->given;
        while (g < w->given + sizeof w->given / sizeof *w->given && g->of) g++;
        if (tokens < 2 * LEAST || g == w->given + sizeof w->given / sizeof *w->given) break;
        const uint64_t share = tokens / (there + 2);
        if (!give(w, g, a, share < LEAST ? LEAST : share > MOST ? MOST : share)) break;
    }
    return ended;
}
