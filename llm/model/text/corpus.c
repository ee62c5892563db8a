// First reads all documents to choose the held-out part; then writes each part in order, in blocks. Memory use is
// constant for any number and size of documents.
#include "llm/model/text/corpus.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/hash.h"
#include "llm/model/files/error_text.h"
#include "llm/model/text/documents.h"
#include "core/utf8.h"

enum {
    BLOCK = 1 << 20,      // bytes of text that are tokenised at once
    MESSAGES_MAX = 4096,  // of one conversation
    FEW = 20,             // documents of which none is held out as a whole
    SHARE = 10,           // one part in so many is held out
    LINE_MAX = 1 << 16,   // how far the end of a line is looked for
    MIXED_MAX = 1024,     // conversations that are mixed in
    MIXED_TIMES = 64,     // how often each of them is repeated at most
    TEXT_TIMES = 16,      // how often a short text is repeated among them
};
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "tokens are written as they lie in memory");

struct document {
    uint64_t at;      // its first record
    uint64_t size;    // bytes of text
    uint32_t bucket;  // by its hash
    bool talk;
};

// Documents of part 0; the others are held out.
enum rule { ALL, NONE, BY_BUCKET, BY_END };
enum { BUCKETS = 1 << 16 };

struct documents {
    struct slice file;
    uint64_t count, size, largest;  // size: bytes of text
    bool talks;
    enum rule rule;
    uint32_t held_buckets;  // the first ones
};

// Conversations to mix in, as tokens.
struct mixed {
    uint32_t *tokens;
    size_t ends[MIXED_MAX], count;
    uint64_t given;    // how many have been written, repetitions included
    uint64_t learned;  // their trained tokens
    uint32_t percent;
    bool text_once;
};

struct making {
    const struct tokenizer *tokenizer;
    const struct chat *chat;
    const struct corpus_sink *sink;
    struct corpus_summary *summary;
    struct encoder *encoder;
    struct chat_tokens tokens;  // of a conversation
    struct mixed mixed;
    uint8_t *block;
    struct corpus_lengths *lengths;  // NULL: they aren't counted, or not again
    bool goes_on;                    // the block continues its text
    uint32_t begin, end;             // around a text
    char refusal[CONFIG_WHY_SIZE];   // of the template, the last
};

// ---- what there is, and what is held out ----

// The next document, without its text; false at the end. `hashed`: its bucket is wanted.
static bool next_document(struct reader *r, struct document *one, bool hashed)
{
    struct document_piece p;
    struct hash_state hash;
    *one = (struct document){.at = r->at};
    if (hashed) hash_begin(&hash);
    while (documents_next(r, &p)) {
        if (p.kind == DOCUMENT_END) {
            const struct core_hash made = hashed ? hash_end(&hash) : (struct core_hash){0};
            one->bucket = made.bytes[0] | (uint32_t)made.bytes[1] << 8;
            return true;
        }
        one->talk |= p.kind == DOCUMENT_MESSAGE;
        one->size += p.text.size;
        if (hashed) hash_add(&hash, p.text.data, p.text.size);
    }
    if (one->at < r->size) r->failed = true;  // its end is missing
    return false;
}

// `held`: bytes of text by bucket.
static enum core_err look(struct documents *d, struct slice file, uint64_t *held, char *why)
{
    struct reader r;
    struct document one;
    enum core_err err = documents_open(&r, file);
    d->file = file;
    while (!err && next_document(&r, &one, held != NULL)) {
        d->count += one.size > 0;
        d->size += one.size;
        d->talks |= one.talk;
        if (one.size > d->largest) d->largest = one.size;
        if (held) held[one.bucket] += one.size;
    }
    return err || r.failed ? error_text_say(why, CORE_ERR_MALFORMED, "invalid documents") : CORE_ERR_OK;
}

// Whole documents by their hashes: the same whatever order they come in, and one that is met twice is on one side.
static void hold_out(struct documents *d, const uint64_t *held)
{
    d->rule = d->count >= FEW && d->largest <= d->size / SHARE ? BY_BUCKET : BY_END;
    if (d->rule == BY_END) return;
    for (uint64_t size = 0; size < d->size / SHARE; d->held_buckets++) size += held[d->held_buckets];
}

// How many bytes of a text come before the line that ends next after `wanted`.
static uint64_t line_after(const struct documents *d, const struct document *one, uint64_t wanted)
{
    struct reader r = reader_over(d->file.data, d->file.size);
    struct document_piece p;
    uint64_t at = 0;
    r.at = one->at;
    while (documents_next(&r, &p) && p.kind != DOCUMENT_END) {
        if (wanted < at + p.text.size) {
            size_t from = (size_t)(wanted - at), left = (p.text.size - from) / 2;  // the rest must have some too
            if (left > LINE_MAX) left = LINE_MAX;
            const uint8_t *line = memchr(p.text.data + from, '\n', left);
            if (line) return at + (size_t)(line - p.text.data) + 1;
            while (from < p.text.size && (p.text.data[from] & 0xc0) == 0x80) from++;
            return at + from;
        }
        at += p.text.size;
    }
    return at;
}

// How many bytes of a document go to part 0. `before`: bytes of the documents before it, `number` of them.
static uint64_t learned_of(const struct documents *d, const struct document *one, uint64_t before, uint64_t number)
{
    const uint64_t learned = d->size - d->size / SHARE;
    switch (d->rule) {
    case ALL: return one->size;
    case NONE: return 0;
    case BY_BUCKET: return one->bucket < d->held_buckets ? 0 : one->size;
    case BY_END: break;
    }
    // The end of all, within a text; a conversation stays whole, and the last one of several is held out.
    if (one->talk) return before >= learned || (number > 0 && number + 1 == d->count) ? 0 : one->size;
    if (before >= learned) return 0;
    return before + one->size <= learned ? one->size : line_after(d, one, learned - before);
}

// ---- tokens ----

static enum core_err emit(struct making *m, uint32_t part, const uint32_t *tokens, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (tokens[i] & DATA_ONLY_READ) continue;
        m->summary->tokens[part]++;
        if (!tokenizer_is_control(m->tokenizer, tokens[i]))
            m->summary->bytes[part] += tokenizer_piece(m->tokenizer, tokens[i], NULL, 0);
    }
    return count ? m->sink->write(m->sink->context, part, tokens, count * sizeof *tokens) : CORE_ERR_OK;
}

static enum core_err end_document(const struct making *m)
{
    return m->sink->end_document ? m->sink->end_document(m->sink->context) : CORE_ERR_OK;
}

// Tokenises as much as possible of the `size` bytes in the block, and moves the rest to its start.
static enum core_err empty_block(struct making *m, uint32_t part, size_t *size, bool last)
{
    const uint32_t *tokens;
    size_t count, cut = *size;
    if (!last) {
        cut = tokenizer_cut(m->tokenizer, (struct slice){m->block, utf8_whole((struct slice){m->block, *size})});
        // One word that fills a block is no word; mistakes in UTF-8 may be cut anywhere but within a character.
        if (cut == 0) cut = utf8_whole((struct slice){m->block, *size});
    }
    if (m->goes_on) encoder_go_on(m->encoder);
    m->goes_on = true;
    enum core_err err = encoder_encode(m->encoder, (struct slice){m->block, cut}, false, &tokens, &count);
    if (!err) err = emit(m, part, tokens, count);
    memmove(m->block, m->block + cut, *size - cut);
    *size -= cut;
    return err;
}

// The bytes from `from` to `to` of a text.
static enum core_err make_text(struct making *m, struct reader *r, uint32_t part, uint64_t from, uint64_t to,
                               bool whole_end)
{
    struct document_piece p;
    uint64_t at = 0;
    size_t size = 0;
    enum core_err err = CORE_ERR_OK;
    m->goes_on = from > 0;
    if (from == 0 && m->begin != TOKEN_NONE) err = emit(m, part, &(uint32_t){m->begin | DATA_ONLY_READ}, 1);
    while (!err && documents_next(r, &p) && p.kind != DOCUMENT_END) {
        size_t taken = from > at ? (from - at < p.text.size ? (size_t)(from - at) : p.text.size) : 0;
        const size_t end = to - at < p.text.size ? (size_t)(to - at) : p.text.size;
        while (!err && taken < end) {
            const size_t step = end - taken < BLOCK - size ? end - taken : BLOCK - size;
            memcpy(m->block + size, p.text.data + taken, step);
            size += step;
            taken += step;
            if (size == BLOCK) err = empty_block(m, part, &size, false);
        }
        at += p.text.size;
        if (at >= to) break;
    }
    if (!err) err = empty_block(m, part, &size, true);
    if (!err && whole_end && m->end != TOKEN_NONE) err = emit(m, part, &m->end, 1);
    return err;
}

// Encodes the conversation into m->tokens. UNSUPPORTED: the template refuses it.
static enum core_err encode_talk(struct making *m, struct reader *r)
{
    struct chat_message messages[MESSAGES_MAX];
    struct document_piece p;
    size_t count = 0;
    enum core_err err = CORE_ERR_OK;
    while (documents_next(r, &p) && p.kind != DOCUMENT_END) {
        if (count == MESSAGES_MAX)
            err = CORE_ERR_UNSUPPORTED;
        else
            messages[count++] = (struct chat_message){p.role, p.text};
    }
    m->tokens.count = 0;
    return err ? err : chat_encode_why(m->chat, messages, count, CHAT_NO_ANSWER, &m->tokens, m->refusal);
}

static void count_length(struct corpus_lengths *lengths, const struct chat_tokens *t)
{
    size_t size = t->count;
    while (size > 0 && t->tokens[size - 1] & DATA_ONLY_READ) size--;
    lengths->rows++;
    lengths->longer += size > lengths->window;
    if (size > lengths->longest) lengths->longest = size;
}

static enum core_err make_talk(struct making *m, struct reader *r, uint32_t part)
{
    const enum core_err err = encode_talk(m, r);
    if (err == CORE_ERR_UNSUPPORTED) {
        m->summary->left_out++;
        return CORE_ERR_OK;
    }
    if (!err && m->lengths) count_length(m->lengths, &m->tokens);
    return err ? err : emit(m, part, m->tokens.tokens, m->tokens.count);
}

// ---- what is mixed in ----

// What is mixed in are beginnings of answers: that they end here isn't learned.
static void leave_ends(struct chat_tokens *t)
{
    for (size_t i = 0; i < t->count; i++)
        if (i + 1 == t->count || t->tokens[i + 1] & DATA_ONLY_READ) t->tokens[i] |= DATA_ONLY_READ;
}

static enum core_err encode_mixed(struct making *m, const struct corpus_mix *mix, char *why)
{
    struct mixed *x = &m->mixed;
    struct reader r;
    struct document one;
    size_t size = 0;
    enum core_err err = documents_open(&r, mix->documents);
    x->percent = mix->percent;
    x->text_once = mix->text_once;
    while (!err && x->count < MIXED_MAX && next_document(&r, &one, false)) {
        struct reader talk = r;
        talk.at = one.at;
        err = one.talk ? encode_talk(m, &talk) : CORE_ERR_MALFORMED;
        if (err == CORE_ERR_UNSUPPORTED) {
            err = CORE_ERR_OK;
            continue;
        }
        if (!err) leave_ends(&m->tokens);
        uint32_t *grown = err ? NULL : realloc(x->tokens, (size + m->tokens.count) * sizeof *grown);
        if (!err && !grown) err = CORE_ERR_NO_MEMORY;
        if (err) break;
        x->tokens = grown;
        memcpy(grown + size, m->tokens.tokens, m->tokens.count * sizeof *grown);
        x->ends[x->count++] = size += m->tokens.count;
    }
    m->summary->mixed = x->count;
    if (!err && r.failed) err = CORE_ERR_MALFORMED;
    return err == CORE_ERR_MALFORMED ? error_text_say(why, err, "the mixed-in texts aren't conversations") : err;
}

// Writes as many as are due after the text so far.
static enum core_err mix_in(struct making *m)
{
    struct mixed *x = &m->mixed;
    enum core_err err = CORE_ERR_OK;
    while (!err && x->given < x->count * MIXED_TIMES && x->learned * 100 < x->percent * m->summary->tokens[0]) {
        const size_t i = x->given++ % x->count, from = i ? x->ends[i - 1] : 0;
        const uint64_t before = m->summary->tokens[0];
        err = emit(m, 0, x->tokens + from, x->ends[i] - from);
        if (!err) err = end_document(m);
        x->learned += m->summary->tokens[0] - before;
    }
    return err;
}

static enum core_err make_part(struct making *m, const struct documents *d, uint32_t part)
{
    struct reader r;
    struct document one;
    uint64_t before = 0, number = 0;
    enum core_err err = documents_open(&r, d->file);
    while (!err && next_document(&r, &one, d->rule == BY_BUCKET)) {
        if (one.size == 0) continue;
        const uint64_t learned = learned_of(d, &one, before, number++);
        const uint64_t from = part ? learned : 0, to = part ? one.size : learned;
        before += one.size;
        if (from == to) continue;
        struct reader text = r;
        text.at = one.at;
        err = one.talk ? make_talk(m, &text, part) : make_text(m, &text, part, from, to, to == one.size);
        if (!err) err = end_document(m);
        if (!err && part == 0) err = mix_in(m);
    }
    return err;
}

// A short text is repeated until all that is mixed in has its place.
static enum core_err make_training_part(struct making *m, const struct documents *d)
{
    enum core_err err = make_part(m, d, 0);
    const uint32_t times = m->mixed.text_once ? 1 : TEXT_TIMES;
    for (uint32_t i = 1; !err && i < times && m->summary->tokens[0] && m->mixed.given < m->mixed.count; i++) {
        m->summary->left_out = 0;
        m->lengths = NULL;
        err = make_part(m, d, 0);
    }
    m->lengths = m->sink->lengths;
    return err;
}

// End token of a text that isn't a conversation.
static uint32_t end_of(const struct tokenizer *t)
{
    uint32_t end = tokenizer_control(t, "<|endoftext|>");
    if (end == TOKEN_NONE) end = tokenizer_control(t, "<|end_of_text|>");
    return end == TOKEN_NONE ? tokenizer_end(t) : end;
}

// Error for a text without trained tokens: names its speakers.
static enum core_err nothing_learned(const struct making *m, struct slice file, const char *what, char *why)
{
    enum { ROLES = 4 };
    struct slice roles[ROLES];
    struct document_piece p;
    struct reader r;
    char told[ROLES * (sizeof(struct error_text_name) + 4)] = "";
    size_t count = 0, size = 0;
    bool answers = false;
    if (documents_open(&r, file)) return CORE_ERR_MALFORMED;
    while (count < ROLES && documents_next(&r, &p)) {
        size_t i = 0;
        if (p.kind != DOCUMENT_MESSAGE || p.role.size == 0) continue;
        while (i < count && (roles[i].size != p.role.size || memcmp(roles[i].data, p.role.data, p.role.size) != 0)) i++;
        if (i < count) continue;
        answers |= p.role.size == 9 && memcmp(p.role.data, "assistant", 9) == 0;
        roles[count++] = p.role;
        size += (size_t)snprintf(told + size, sizeof told - size, "%s'%.20s'", count > 1 ? ", " : "",
                                 error_text_name(p.role).text);
    }
    if (answers && m->refusal[0])
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "there is nothing to learn in the %s: %.180s", what,
                              m->refusal);
    return error_text_say(
        why, CORE_ERR_UNSUPPORTED,
        "there is nothing to learn in the %s: a model learns what 'assistant' says after 'user', and its "
        "messages are by %s",
        what, told);
}

static enum core_err no_template(char *why)
{
    return error_text_say(why, CORE_ERR_UNSUPPORTED,
                          "the data has conversations, but the model has no supported chat template");
}

static enum core_err make(struct making *m, struct documents all[CORPUS_PARTS], char *why)
{
    const struct documents *held_out = &all[all[1].count > 0];
    if ((all[0].talks || all[1].talks) && !m->chat) return no_template(why);
    if (all[0].count == 0) return error_text_say(why, CORE_ERR_TOO_SHORT, "there is no text in the data");
    m->summary->documents = all[0].count + all[1].count;
    enum core_err err = make_training_part(m, &all[0]);
    if (!err && all[0].talks && !m->summary->tokens[0]) err = nothing_learned(m, all[0].file, "data", why);
    if (!err) err = make_part(m, held_out, 1);
    if (!err && all[1].talks && !m->summary->tokens[1]) err = nothing_learned(m, all[1].file, "held-out text", why);
    return err;
}

// `size`: bytes of the documents. close_making also follows an error.
static enum core_err open_making(struct making *m, size_t size)
{
    m->lengths = m->sink->lengths;
    m->begin = tokenizer_begin(m->tokenizer);
    m->end = end_of(m->tokenizer);
    m->block = malloc(BLOCK);
    m->encoder = encoder_new(m->tokenizer, size);
    return m->block && m->encoder ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

static void close_making(struct making *m)
{
    free(m->block);
    free(m->tokens.tokens);
    free(m->mixed.tokens);
    encoder_free(m->encoder);
}

bool corpus_has_talks(struct slice documents)
{
    struct reader r;
    struct document one = {0};
    if (documents_open(&r, documents)) return false;
    while (!one.talk && next_document(&r, &one, false)) continue;
    return one.talk;
}

enum core_err corpus_tokenise(const struct tokenizer *t, const struct chat *chat, struct slice documents,
                              const struct corpus_sink *sink, char *why)
{
    struct documents all = {.rule = ALL};
    struct making m = {.tokenizer = t, .chat = chat, .sink = sink, .summary = &(struct corpus_summary){0}};
    enum core_err err = open_making(&m, documents.size);
    if (!err) err = look(&all, documents, NULL, why);
    if (!err) err = all.talks && !chat ? no_template(why) : make_part(&m, &all, 0);
    close_making(&m);
    return err;
}

enum core_err corpus_make(const struct tokenizer *t, const struct chat *chat, struct slice documents,
                          struct slice held_out, const struct corpus_mix *mix, const struct corpus_sink *sink,
                          struct corpus_summary *summary, char *why)
{
    struct documents all[CORPUS_PARTS] = {0};
    struct making m = {.tokenizer = t, .chat = chat, .sink = sink, .summary = summary};
    *summary = (struct corpus_summary){0};
    uint64_t *held = held_out.size > 0 ? NULL : calloc(BUCKETS, sizeof *held);
    enum core_err err = held || held_out.size > 0 ? open_making(&m, documents.size) : CORE_ERR_NO_MEMORY;
    if (!err) err = look(&all[0], documents, held, why);
    if (!err && held) hold_out(&all[0], held);
    if (!err && !held) err = look(&all[1], held_out, NULL, why);
    all[1].rule = NONE;
    if (!err && mix && mix->documents.size && chat) err = encode_mixed(&m, mix, why);
    if (!err) err = make(&m, all, why);
    free(held);
    close_making(&m);
    return err;
}
