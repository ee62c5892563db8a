#include "llm/model/answer/batch_parts.h"

#include "core/check.h"
#include "llm/model/answer/state.h"

enum {
    AHEAD = 128,  // tokens that each answer may still write when a question joins them
    SHARED = 16,  // tokens that two texts begin with, from which on the second takes them over
};

void slot_free(struct batch *b, struct slot *s)
{
    check(s->answer && !s->question);
    answer_close(s->answer);
    if (b->draft) draft_model_forget(b->draft, (uint32_t)(s - b->slots));
    adapter_release(&s->adapter);
    *s = (struct slot){0};
}

void slot_leave(struct batch *b, struct slot *s)
{
    const bool kept = s->question->max_tokens > 0;
    s->question = NULL;
    if (!kept) slot_free(b, s);
}

void slots_forget(struct batch *b)
{
    draft_model_close(b->draft);
    b->draft = NULL;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++)
        if (b->slots[i].answer) slot_free(b, &b->slots[i]);
    for (uint32_t i = 0; i < READERS; i++) {
        answer_reader_close(b->readings[i].reader);
        b->readings[i].reader = NULL;
    }
}

static uint64_t size_of(const struct batch *b, uint32_t tokens)
{
    const struct model_config *draft = b->options.draft.config;
    return answer_state_size(&b->config, b->layers, tokens, b->options.reader.kv_type) +
           (draft ? answer_state_size(draft, draft->layers, tokens, HIP_KEPT_F32) : 0);
}

static uint64_t bytes_held(const struct batch *b)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++)
        if (b->slots[i].answer) bytes += size_of(b, answer_length(b->slots[i].answer));
    return bytes;
}

struct slot *slots_oldest_kept(struct batch *b, const struct reading *reading)
{
    struct slot *oldest = NULL;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        struct slot *s = &b->slots[i];
        if (!s->answer || s->question || (reading && s->reading != reading)) continue;
        if (!oldest || s->used < oldest->used) oldest = s;
    }
    return oldest;
}

// If slots run out, not memory: drops the cached text with the lowest cost of processing it again, weighted by its idle
// time, so that short texts don't replace long system prompts.
static struct slot *cheapest_kept(struct batch *b)
{
    struct slot *best = NULL;
    uint64_t least = 0;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        struct slot *s = &b->slots[i];
        if (!s->answer || s->question) continue;
        const uint64_t worth = ((uint64_t)answer_length(s->answer) << 32) / (b->passes - s->used + 1);
        if (best && worth >= least) continue;
        best = s;
        least = worth;
    }
    return best;
}

uint32_t batch_writing(const struct batch *b)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) count += b->slots[i].question != NULL;
    return count;
}

bool batch_for_guests(const struct batch *b)
{
    for (uint32_t i = 0; i < ANSWERS_MAX; i++)
        if (b->slots[i].question && !b->slots[i].question->guest) return false;
    return true;
}

// ---- who comes first ----

bool slots_put_back(struct batch *b, uint32_t least)
{
    struct slot *last = NULL;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        struct slot *s = &b->slots[i];
        if (s->question && (!last || question_comes_before(last->question, s->question))) last = s;
    }
    if (batch_writing(b) <= least) return false;
    struct question *q = last->question;
    last->question = NULL;
    slot_free(b, last);
    question_join(&b->first, q);
    return true;
}

// A guest leaves his place to the owner. False: there is none, or `q` is a guest's too.
static bool replace_guest(struct batch *b, const struct question *q)
{
    bool guests = false;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) guests |= b->slots[i].question && b->slots[i].question->guest;
    return !q->guest && guests && slots_put_back(b, 0);
}

static uint32_t turn_of(const struct question *q)
{
    return q->count - q->turn;
}

bool slots_end_turn(struct batch *b, const struct question *q)
{
    struct slot *most = NULL;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        struct slot *s = &b->slots[i];
        const struct question *w = s->question;
        if (!w || (q->guest && !w->guest) || turn_of(w) < TURN + w->turn / 4) continue;
        if (w->served_tokens + turn_of(w) > q->served_tokens &&
            (!most || w->served_tokens + turn_of(w) > most->question->served_tokens + turn_of(most->question)))
            most = s;
    }
    if (!most) return false;
    struct question *w = most->question;
    most->question = NULL;
    w->served_tokens += turn_of(w);
    w->turn = 0;
    question_join(&b->first, w);
    return true;
}

// ---- room ----

bool slots_make_room(struct batch *b, uint64_t size, uint32_t more)
{
    size += size_of(b, more) - size_of(b, 0);
    while (bytes_held(b) + size > b->place.memory_bytes) {
        struct slot *s = slots_oldest_kept(b, NULL);
        if (!s) return false;
        slot_free(b, s);
    }
    return true;
}

// The same for a question that joins; one alone always fits.
static bool make_room_to_join(struct batch *b, const struct question *q, uint64_t size)
{
    do {
        const uint32_t writing = batch_writing(b);
        if (slots_make_room(b, size, (writing + 1) * AHEAD) || writing == 0) return true;
    } while (replace_guest(b, q));
    return false;
}

// ---- readers ----

static bool same_form(const struct adapter *a, const struct adapter *b)
{
    return a->rank == b->rank && a->alpha == b->alpha && a->targets == b->targets && a->first_frozen == b->first_frozen;
}

static bool is_writing(const struct batch *b, const struct reading *r)
{
    for (uint32_t i = 0; i < ANSWERS_MAX; i++)
        if (b->slots[i].question && b->slots[i].reading == r) return true;
    return false;
}

// A free place, or that of the reader that was used longest ago; NULL: all are writing.
static struct reading *free_reading(struct batch *b)
{
    struct reading *oldest = NULL;
    for (uint32_t i = 0; i < READERS; i++) {
        struct reading *r = &b->readings[i];
        if (!r->reader) return r;
        if (!is_writing(b, r) && (!oldest || r->used < oldest->used)) oldest = r;
    }
    if (!oldest) return NULL;
    for (struct slot *s; (s = slots_oldest_kept(b, oldest));) slot_free(b, s);
    answer_reader_close(oldest->reader);
    oldest->reader = NULL;
    return oldest;
}

// WOULD_BLOCK: later.
static enum core_err find_reading(struct batch *b, const struct question *q, struct reading **out)
{
    const struct adapter *form = &q->adapter.form;
    struct core_hash params = {{0}};
    if (b->options.reader.distributed) params = q->adapter.hash;
    for (uint32_t i = 0; i < READERS; i++) {
        *out = &b->readings[i];
        if ((*out)->reader && same_form(&(*out)->form, form) && hash_equal(&(*out)->params, &params))
            return CORE_ERR_OK;
    }
    struct reading *r = *out = free_reading(b);
    if (!r) return CORE_ERR_WOULD_BLOCK;
    struct model_config config = b->config;
    config.adapter = *form;
    struct answer_options options = b->options.reader;
    options.config = &config;
    options.weights = b->place.weights;
    options.part = b->place.part;
    r->form = *form;
    r->params = params;
    return answer_reader_open(&r->reader, b->place.device, &options);
}

// ---- a question's text ----

// As far as they are still in the context.
static uint32_t length_of(const struct question *q)
{
    return q->count - q->start;
}

static uint32_t common_with(const struct slot *s, const struct question *q)
{
    return answer_common(s->answer, q->tokens + q->start, length_of(q));
}

// A kept text that the question goes on with: most of it is the question's beginning.
static struct slot *find_kept(struct batch *b, const struct question *q, const struct reading *reading)
{
    struct slot *best = NULL;
    uint32_t most = 0;
    if (!q->max_tokens) return NULL;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        struct slot *s = &b->slots[i];
        if (!s->answer || s->question || s->reading != reading || !hash_equal(&s->adapter.hash, &q->adapter.hash))
            continue;
        const uint32_t common = common_with(s, q);
        if (common <= most || 2 * common < answer_length(s->answer)) continue;
        best = s;
        most = common;
    }
    return best;
}

// How much of the question's beginning was read for another text, kept or being written: `out`. `soon`: one that is
// being read has more of it, and waiting for that takes less than reading it twice.
static uint32_t find_shared(struct batch *b, const struct question *q, const struct reading *reading, struct slot **out,
                            bool *soon)
{
    uint32_t most = 0, most_soon = 0;
    *out = NULL;
    *soon = false;
    if (b->options.reader.distributed || !q->max_tokens) return 0;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        struct slot *s = &b->slots[i];
        if (!s->answer || s->reading != reading || !hash_equal(&s->adapter.hash, &q->adapter.hash)) continue;
        const uint32_t common = common_with(s, q), read = answer_read(s->answer);
        const uint32_t there = common < read ? common : read;
        if (there >= SHARED && there > most) {
            most = there;
            *out = s;
        }
        if (s->question && (q->guest || !s->question->guest) && common > most_soon) most_soon = common;
    }
    *soon = most_soon >= most + SHARED;
    return most;
}

static enum core_err new_slot(struct batch *b, const struct question *q, struct reading *reading, struct slot **out,
                              uint32_t *common)
{
    struct slot *s = NULL, *other;
    bool soon;
    find_shared(b, q, reading, &other, &soon);
    if (soon) return CORE_ERR_IN_USE;
    for (uint32_t i = 0; i < ANSWERS_MAX && !s; i++)
        if (!b->slots[i].answer) s = &b->slots[i];
    if (!s && !(s = cheapest_kept(b))) return CORE_ERR_WOULD_BLOCK;
    if (s->answer) slot_free(b, s);
    if (!make_room_to_join(b, q, size_of(b, length_of(q)))) return CORE_ERR_WOULD_BLOCK;
    enum core_err err = answer_open(&s->answer, reading->reader, q->adapter.params);
    if (err) return err;
    s->reading = reading;
    s->adapter = adapter_hold(&q->adapter);
    *common = find_shared(b, q, reading, &other, &soon);  // of those that are still there
    if (other && answer_begin_as(s->answer, other->answer, *common)) *common = 0;
    *out = s;
    return CORE_ERR_OK;
}

enum core_err slots_begin(struct batch *b, struct question *q)
{
    struct reading *reading;
    if (batch_writing(b) == b->most && !replace_guest(b, q)) return CORE_ERR_WOULD_BLOCK;
    enum core_err err = find_reading(b, q, &reading);
    if (err) return err;
    struct slot *s = find_kept(b, q, reading);
    uint32_t common = 0;
    if (s) {
        common = common_with(s, q);
        s->used = b->passes;  // the last to go when room is made
        if (!make_room_to_join(b, q, size_of(b, length_of(q)) - size_of(b, common))) return CORE_ERR_WOULD_BLOCK;
        if (s->answer)
            answer_keep(s->answer, common);
        else
            common = 0;
    }
    if (!common) err = new_slot(b, q, reading, &s, &common);
    if (err) return err;
    s->question = q;
    if (!q->turn) q->turn = q->count;
    if (q->served_tokens > b->had) b->had = q->served_tokens;
    s->loads_prefix = b->options.prompt_cache && q->max_tokens && answers_last(reading->reader);
    if (s->saved > common) s->saved = common;
    s->drafted = 0;
    s->used = b->passes;
    if (q->count == q->prompt) q->cached = answer_read(s->answer) + 1 < common ? answer_read(s->answer) : common;
    if (q->max_tokens)
        err = answer_sample_by(s->answer, &q->sampling, q->count - q->prompt);
    else
        answer_guess(s->answer, &q->outputs);
    if (!err) err = answer_add(s->answer, q->tokens + q->start + common, length_of(q) - common);
    if (err) slot_leave(b, s);
    return err;
}
