#include "llm/model/text/lesson_windows.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/data.h"
#include "runs/train/update/streams.h"
#include "llm/model/text/documents.h"

enum {
    EPOCHS = 8,
    TOGETHER = 16,    // most questions in a window
    LOOK_AHEAD = 12,  // questions that are tried for the rest of a window
};

struct exchange {
    struct chat_message messages[2];
    size_t tokens;  // as a conversation of its own
};

struct packing {
    const struct chat *chat;
    size_t window;  // tokens
    struct exchange *pairs;
    size_t pair_count;
    size_t shared;              // tokens that a conversation has only once, such as a system prompt
    struct chat_tokens talk;    // of one conversation
    struct chat_tokens stream;  // of all documents that aren't among the pairs
    struct chat_tokens epoch;   // its windows
    uint64_t draws;
};

static size_t draw_below(struct packing *p, size_t limit)
{
    return (size_t)((uint64_t)stream_block(0, STREAM_PACKING, p->draws++, 0).word[0] * limit >> 32);
}

// ---- reading ----

// Encodes pairs as one conversation into p->talk. UNSUPPORTED: the template refuses them.
static enum core_err encode_pairs(struct packing *p, const struct exchange *pairs, size_t count)
{
    struct chat_message messages[2 * TOGETHER];
    for (size_t i = 0; i < count; i++) memcpy(&messages[2 * i], pairs[i].messages, sizeof pairs[i].messages);
    p->talk.count = 0;
    return chat_encode_why(p->chat, messages, 2 * count, CHAT_NO_ANSWER, &p->talk, NULL);
}

// Reads a document; `out->tokens` is 0 unless it is a question with its answer that fit into a window.
static enum core_err read_document(struct packing *p, struct reader *r, struct exchange *out)
{
    static const char *const roles[] = {"user", "assistant"};
    struct document_piece piece;
    size_t count = 0, fitting = 0;
    *out = (struct exchange){0};
    for (; documents_next(r, &piece) && piece.kind != DOCUMENT_END; count++)
        if (count < 2 && documents_has_role(&piece, roles[count]))
            out->messages[fitting++] = (struct chat_message){piece.role, piece.text};
    if (r->failed) return CORE_ERR_MALFORMED;
    if (count != 2 || fitting != 2) return CORE_ERR_OK;
    const enum core_err err = encode_pairs(p, out, 1);
    if (!err && p->talk.count <= p->window) out->tokens = p->talk.count;
    return err == CORE_ERR_UNSUPPORTED ? CORE_ERR_OK : err;
}

static enum core_err write_stream(void *packing, uint32_t part, const void *data, size_t size)
{
    (void)part;
    return chat_tokens_append(&((struct packing *)packing)->stream, data, size / sizeof(uint32_t), true);
}

// Fills p->pairs and p->stream.
static enum core_err read_documents(struct packing *p, struct slice documents, char *why)
{
    struct reader r;
    enum core_err err = documents_open(&r, documents);
    if (err) return err;
    uint8_t *bytes = malloc(documents.size);
    p->pairs = malloc((documents.size / (3 * DOCUMENT_HEAD) + 1) * sizeof *p->pairs);
    struct writer others = writer_over(bytes, bytes ? documents.size : 0);
    write_bytes(&others, documents.data, r.at);
    if (!bytes || !p->pairs) err = CORE_ERR_NO_MEMORY;
    while (!err && r.at < r.size) {
        const size_t from = r.at;
        err = read_document(p, &r, &p->pairs[p->pair_count]);
        if (p->pairs[p->pair_count].tokens)
            p->pair_count++;
        else
            write_bytes(&others, documents.data + from, r.at - from);
    }
    const struct corpus_sink sink = {.write = write_stream, .context = p};
    if (!err) err = corpus_tokenise(p->chat->tokenizer, p->chat, (struct slice){bytes, others.size}, &sink, why);
    free(bytes);
    return err;
}

static enum core_err measure_shared(struct packing *p)
{
    if (p->pair_count < 2) return CORE_ERR_OK;
    const enum core_err err = encode_pairs(p, p->pairs, 2);
    const size_t apart = p->pairs[0].tokens + p->pairs[1].tokens;
    if (!err && apart > p->talk.count) p->shared = apart - p->talk.count;
    return err == CORE_ERR_UNSUPPORTED ? CORE_ERR_OK : err;
}

// ---- an epoch ----

// Position of the first trained token from `from` on; `count` if there is none.
static size_t next_learned(const uint32_t *tokens, size_t count, size_t from)
{
    while (from < count && tokens[from] & DATA_ONLY_READ) from++;
    return from < count ? from : count;
}

static enum core_err add_window(struct packing *p, const uint32_t *tokens, size_t count)
{
    if (next_learned(tokens, count, 1) == count) return CORE_ERR_OK;
    enum core_err err = chat_tokens_append(&p->epoch, tokens, count, true);
    for (const uint32_t filler = 0; count < p->window && !err; count++)
        err = chat_tokens_append(&p->epoch, &filler, 1, false);
    return err;
}

static void swap_pairs(struct exchange *a, struct exchange *b)
{
    const struct exchange first = *a;
    *a = *b;
    *b = first;
}

// Moves those of the next pairs that fit into a window with the first one behind it; returns their number with it.
static size_t gather(const struct packing *p, struct exchange *pairs, size_t left)
{
    size_t count = 1, tokens = pairs[0].tokens;
    for (size_t i = 1; i < left && i < count + LOOK_AHEAD && count < TOGETHER; i++) {
        if (tokens + pairs[i].tokens > p->window + p->shared) continue;
        tokens += pairs[i].tokens > p->shared ? pairs[i].tokens - p->shared : 0;
        swap_pairs(&pairs[count++], &pairs[i]);
    }
    return count;
}

static enum core_err pack_pairs(struct packing *p)
{
    enum core_err err = CORE_ERR_OK;
    for (size_t i = p->pair_count; i > 1; i--) swap_pairs(&p->pairs[i - 1], &p->pairs[draw_below(p, i)]);
    for (size_t first = 0, count; first < p->pair_count && !err; first += count) {
        // The sizes were estimates, and a template may refuse several questions. One alone fits.
        for (count = gather(p, p->pairs + first, p->pair_count - first);; count--) {
            err = encode_pairs(p, p->pairs + first, count);
            if (count == 1 || (err ? err != CORE_ERR_UNSUPPORTED : p->talk.count <= p->window)) break;
        }
        if (!err) err = add_window(p, p->talk.tokens, p->talk.count);
    }
    return err;
}

// Each window begins before the first trained token that no window has yet: up to a quarter of its length, or, for the
// sake of an answer's question, up to three quarters.
static enum core_err cut_stream(struct packing *p)
{
    const uint32_t *tokens = p->stream.tokens;
    const size_t count = p->stream.count;
    enum core_err err = CORE_ERR_OK;
    for (size_t at = next_learned(tokens, count, 1); at < count && !err;) {
        const size_t most = (tokens[at - 1] & DATA_ONLY_READ ? 3 : 1) * p->window / 4;
        const size_t before = 1 + most / 3 + draw_below(p, most - most / 3), start = at > before ? at - before : 0;
        err = add_window(p, tokens + start, count - start < p->window ? count - start : p->window);
        at = next_learned(tokens, count, start + p->window);
    }
    return err;
}

// Writes the epoch's windows in mixed order.
static enum core_err write_epoch(struct packing *p, const struct corpus_sink *sink, uint32_t *written)
{
    const size_t size = p->window * sizeof *p->epoch.tokens;
    enum core_err err = CORE_ERR_OK;
    for (size_t left = p->epoch.count / p->window; left > 0 && !err; left--, ++*written) {
        uint32_t *drawn = p->epoch.tokens + draw_below(p, left) * p->window;
        err = sink->write(sink->context, 0, drawn, size);
        memmove(drawn, p->epoch.tokens + (left - 1) * p->window, size);
    }
    p->epoch.count = 0;
    return err;
}

enum core_err lesson_windows_make(const struct chat *chat, struct slice documents, uint32_t context,
                                  const struct corpus_sink *sink, struct lesson_windows_count *count, char *why)
{
    struct packing p = {.chat = chat, .window = (size_t)context + 1};
    *count = (struct lesson_windows_count){.epochs = EPOCHS};
    enum core_err err = read_documents(&p, documents, why);
    if (!err) err = measure_shared(&p);
    for (int i = 0; i < EPOCHS && !err; i++) {
        err = pack_pairs(&p);
        if (!err) err = cut_stream(&p);
        if (!err) err = write_epoch(&p, sink, &count->windows);
    }
    free(p.pairs);
    free(p.talk.tokens);
    free(p.stream.tokens);
    free(p.epoch.tokens);
    return err;
}
