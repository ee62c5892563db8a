#include "llm/model/text/lesson_parts.h"

#include <stdlib.h>
#include <string.h>

#include "core/hash.h"
#include "llm/model/text/documents.h"

enum {
    FEW = 200,            // so many questions and answers are facts, of which none can be missed
    FEW_BYTES = 1 << 14,  // and so is a text of that length
    PART = 8,             // at most one question in so many is held out ..
    TESTS_LEAST = 5,      // .. or this many
    WORDINGS = 3,         // one of so many wordings of an answer is held out
    TOGETHER = 4,         // questions of a conversation in the training part
    TURNS = 16,           // how often a short text is repeated at most for the sake of what is mixed in
    LEARNED_PART = 10,    // part of the text on which the loss is measured if nothing is held out
};

// A document; for a question with its answer, both.
struct one_document {
    struct slice record, question, answer;
    struct core_hash hash;  // of the question
    bool pair, held;
};

struct all_documents {
    struct one_document *items;
    size_t count, capacity, pairs, answers;
    uint64_t size;  // bytes of text
    size_t bytes;   // of the file
};

static bool same(struct slice a, struct slice b)
{
    return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
}

static enum core_err read_all(struct all_documents *all, struct slice file)
{
    struct reader r;
    struct document_piece p;
    enum core_err err = documents_open(&r, file);
    size_t from = r.at, messages = 0;
    struct one_document one = {0};
    while (!err && documents_next(&r, &p)) {
        all->size += p.text.size;
        if (p.kind == DOCUMENT_MESSAGE && messages++ == 0 && documents_has_role(&p, "user")) one.question = p.text;
        if (messages == 2 && documents_has_role(&p, "assistant")) one.answer = p.text;
        if (p.kind != DOCUMENT_END) continue;
        one.pair = messages == 2 && one.question.size && one.answer.size;
        one.record = (struct slice){file.data + from, r.at - from};
        if (one.pair) one.hash = hash_bytes(one.question.data, one.question.size);
        if (all->count == all->capacity) {
            const size_t capacity = 2 * all->capacity + 64;
            struct one_document *grown = realloc(all->items, capacity * sizeof *grown);
            if (!grown) return CORE_ERR_NO_MEMORY;
            all->items = grown;
            all->capacity = capacity;
        }
        all->items[all->count++] = one;
        all->pairs += one.pair;
        one = (struct one_document){0};
        from = r.at;
        messages = 0;
    }
    return !err && r.failed ? CORE_ERR_MALFORMED : err;
}

// ---- what is held out ----

static int by_answer(const void *a, const void *b)
{
    const struct one_document *x = *(struct one_document *const *)a, *y = *(struct one_document *const *)b;
    const size_t size = x->answer.size < y->answer.size ? x->answer.size : y->answer.size;
    int order = size ? memcmp(x->answer.data, y->answer.data, size) : 0;
    if (!order) order = (x->answer.size > y->answer.size) - (x->answer.size < y->answer.size);
    return order ? order : memcmp(x->hash.bytes, y->hash.bytes, sizeof x->hash.bytes);
}

// A question that is asked twice would be held out and learned.
static bool is_single(struct one_document *const *group, size_t count, size_t i)
{
    return !(i > 0 && same(group[i]->question, group[i - 1]->question)) &&
           !(i + 1 < count && same(group[i]->question, group[i + 1]->question));
}

static size_t end_of_group(struct one_document *const *sorted, size_t count, size_t from)
{
    size_t to = from + 1;
    while (to < count && same(sorted[to]->answer, sorted[from]->answer)) to++;
    return to;
}

// Holds out the wording number `turn` of each answer that has enough of them; returns how many, at most `most`.
static size_t hold_out_turn(struct one_document **sorted, size_t count, size_t turn, size_t wordings, size_t most)
{
    size_t held = 0;
    for (size_t from = 0, to; from < count && held < most; from = to) {
        to = end_of_group(sorted, count, from);
        const size_t size = to - from;
        if (size < wordings || turn >= size || sorted[from + turn]->held) continue;
        if (!is_single(sorted + from, size, turn)) continue;
        sorted[from + turn]->held = true;
        held++;
    }
    return held;
}

static enum core_err hold_out(struct all_documents *all, size_t *held)
{
    struct one_document **sorted = malloc((all->pairs + 1) * sizeof(void *));
    size_t count = 0, most = all->pairs / PART;
    if (!sorted) return CORE_ERR_NO_MEMORY;
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].pair) sorted[count++] = &all->items[i];
    qsort(sorted, count, sizeof(void *), by_answer);
    for (size_t i = 0; i < count; i = end_of_group(sorted, count, i)) all->answers++;
    if (most < TESTS_LEAST) most = TESTS_LEAST;
    if (most > LESSON_TESTS_MAX) most = LESSON_TESTS_MAX;
    *held = 0;
    for (size_t turn = 0; turn < LESSON_TESTS_MAX && *held < most; turn++)
        *held += hold_out_turn(sorted, count, turn, WORDINGS * (turn + 1), most - *held);
    if (*held < TESTS_LEAST) *held += hold_out_turn(sorted, count, 0, 2, TESTS_LEAST - *held);
    free(sorted);
    return CORE_ERR_OK;
}

// ---- the parts ----

static int by_hash(const void *a, const void *b)
{
    const struct one_document *x = a, *y = b;
    if (x->pair != y->pair) return x->pair - y->pair;
    const int order = x->pair ? memcmp(x->hash.bytes, y->hash.bytes, sizeof x->hash.bytes) : 0;
    return order ? order : (x->record.data > y->record.data) - (x->record.data < y->record.data);
}

static void begin_part(struct writer *w)
{
    uint8_t magic[DOCUMENTS_MAGIC];
    documents_begin(magic);
    write_bytes(w, magic, sizeof magic);
}

// The training part as it is written.
struct conversation {
    struct writer *w;
    const struct all_documents *mixed;
    uint32_t percent;
    size_t open, given;             // questions of the present conversation; mixed-in ones so far
    uint64_t own_size, mixed_size;  // bytes of the answers
};

static void end_conversation(struct conversation *c)
{
    uint8_t end[DOCUMENT_HEAD];
    documents_head(end, DOCUMENT_END, 0);
    if (c->open) write_bytes(c->w, end, sizeof end);
    c->open = 0;
}

static void add_pair(struct conversation *c, const struct one_document *one)
{
    write_bytes(c->w, one->record.data, one->record.size - DOCUMENT_HEAD);  // without its end
    if (++c->open == TOGETHER) end_conversation(c);
}

static void add_mixed(struct conversation *c)
{
    while (c->mixed->count && c->mixed_size * 100 < c->percent * (c->own_size + c->mixed_size)) {
        const struct one_document *one = &c->mixed->items[c->given++ % c->mixed->count];
        c->mixed_size += one->answer.size;
        add_pair(c, one);
    }
}

// Several questions are a conversation, since a template may put many tokens before each; in mixed order, so that an
// answer isn't that of the question before. `all` is sorted by_hash. The text is repeated up to `least` bytes, and
// until all that is mixed in has had its place.
static struct slice write_train(struct lesson_parts *p, struct conversation *c, const struct all_documents *all,
                                size_t least)
{
    const size_t from = c->w->size;
    begin_part(c->w);
    do {
        for (size_t i = 0; i < all->count; i++) {
            const struct one_document *one = &all->items[i];
            if (one->held) continue;
            if (one->pair) {
                add_pair(c, one);
            } else {
                end_conversation(c);
                write_bytes(c->w, one->record.data, one->record.size);
            }
            c->own_size += one->pair ? one->answer.size : one->record.size;
            add_mixed(c);
        }
        end_conversation(c);
        p->turns++;
    } while (!c->w->overflowed && (c->w->size - from < least || (c->given < c->mixed->count && p->turns < TURNS)));
    return (struct slice){c->w->data + from, c->w->size - from};
}

static struct slice write_apart(struct writer *w, const struct all_documents *all)
{
    const size_t from = w->size;
    begin_part(w);
    for (size_t i = 0; i < all->count; i++)
        if (!all->items[i].held) write_bytes(w, all->items[i].record.data, all->items[i].record.size);
    return (struct slice){w->data + from, w->size - from};
}

// What is held out, or, with `every`, one document in so many.
static struct slice write_held_out(struct writer *w, const struct all_documents *all, size_t every, size_t least)
{
    const size_t from = w->size;
    begin_part(w);
    do {
        for (size_t i = 0; i < all->count; i++)
            if (every ? i % every == 0 : all->items[i].held)
                write_bytes(w, all->items[i].record.data, all->items[i].record.size);
    } while (w->size - from < least && !w->overflowed);
    return (struct slice){w->data + from, w->size - from};
}

static void find_tests(struct lesson_parts *p)
{
    struct reader r;
    struct document_piece piece;
    if (documents_open(&r, p->held_out)) return;
    while (p->test_count < LESSON_TESTS_MAX && documents_next(&r, &piece)) {
        struct lesson_test *t = &p->tests[p->test_count];
        if (piece.kind == DOCUMENT_END) {
            for (size_t i = 0; i < p->test_count; i++)
                if (same(p->tests[i].question, t->question)) return;  // the part is repeated
            p->test_count++;
        } else if (documents_has_role(&piece, "user"))
            t->question = piece.text;
        else
            t->answer = piece.text;
    }
}

static enum core_err write_parts(struct lesson_parts *p, struct all_documents *all, const struct all_documents *mixed,
                                 uint32_t percent, size_t held, size_t least)
{
    uint64_t records = 0, answers = 1;
    for (size_t i = 0; i < mixed->count; i++) {
        records += mixed->items[i].record.size;
        answers += mixed->items[i].answer.size;
    }
    // Each turn adds the text, and what is mixed in by the size of its answers.
    const uint64_t beside = all->bytes * percent / (100 - percent) * records / answers + records,
                   room = (TURNS + 2) * (all->bytes + beside) + 4 * least + 4096;
    struct writer w = {0};
    p->bytes = malloc(room);
    if (!p->bytes) return CORE_ERR_NO_MEMORY;
    w = writer_over(p->bytes, room);
    struct conversation c = {.w = &w, .mixed = mixed, .percent = percent};
    const size_t every = all->count >= 2 * LEARNED_PART ? LEARNED_PART : 1;
    p->learned = !held;
    p->wordings = all->answers ? (double)all->pairs / (double)all->answers : 1;
    qsort(all->items, all->count, sizeof *all->items, by_hash);
    p->held_out = write_held_out(&w, all, held ? 0 : every, least);
    p->apart = write_apart(&w, all);
    p->train = write_train(p, &c, all, least);
    if (w.overflowed) return CORE_ERR_TOO_LARGE;
    if (held) find_tests(p);
    return CORE_ERR_OK;
}

enum core_err lesson_parts_make(struct lesson_parts *p, struct slice documents, const struct lesson_mix *mix,
                                size_t least)
{
    struct all_documents all = {.bytes = documents.size}, mixed = {0};
    size_t held = 0;
    *p = (struct lesson_parts){0};
    if (documents.size > LESSON_SHORT) return CORE_ERR_OK;
    enum core_err err = read_all(&all, documents);
    if (!err && mix && mix->documents.size) err = read_all(&mixed, mix->documents);
    if (!err) err = hold_out(&all, &held);
    const bool few = all.size <= FEW_BYTES || (all.pairs == all.count && all.count <= FEW);
    if (!err && mixed.pairs != mixed.count) err = CORE_ERR_MALFORMED;
    if (!err && all.size && (held >= TESTS_LEAST || few))
        err = write_parts(p, &all, &mixed, mix ? mix->percent : 0, held, least);
    free(all.items);
    free(mixed.items);
    return err;
}
