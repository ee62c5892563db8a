// Documents to tokens: nothing is lost or doubled, what is held out, and what a conversation teaches.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/text/corpus.h"
#include "llm/model/text/documents.h"
#include "unit/llm/model/text/parts.h"

enum { ROOM = 4 << 20 };

static uint8_t file[ROOM];

struct got {
    uint32_t *tokens[CORPUS_PARTS];
    size_t count[CORPUS_PARTS];
};

static void put(struct writer *w, enum document_kind kind, const char *role, struct slice text)
{
    uint8_t head[DOCUMENT_HEAD];
    const size_t size = text.size + (role ? 4 + strlen(role) : 0);
    documents_head(head, kind, (uint32_t)size);
    write_bytes(w, head, sizeof head);
    if (role) write_slice(w, of(role));
    write_bytes(w, text.data, text.size);
    assert_false(w->overflowed);
}

static struct writer begin(void)
{
    struct writer w = writer_over(file, sizeof file);
    uint8_t magic[DOCUMENTS_MAGIC];
    documents_begin(magic);
    write_bytes(&w, magic, sizeof magic);
    return w;
}

static enum core_err keep(void *context, uint32_t part, const void *data, size_t size)
{
    struct got *g = context;
    assert_true(part < CORPUS_PARTS && (part == 1 || g->count[1] == 0));
    g->tokens[part] = realloc(g->tokens[part], g->count[part] * 4 + size);
    assert_non_null(g->tokens[part]);
    memcpy(g->tokens[part] + g->count[part], data, size);
    g->count[part] += size / 4;
    return CORE_ERR_OK;
}

static struct slice held_out;  // what is given to hold out
static const struct corpus_mix *mix;

static enum core_err make(const struct writer *w, const char *family, struct got *g, struct corpus_summary *summary,
                          char *why)
{
    struct tokenizer *t;
    struct chat chat;
    const struct corpus_sink sink = {.write = keep, .context = g};
    const struct gguf *model = byte_model("", &t);
    *g = (struct got){0};
    why[0] = 0;
    if (family) assert_int_equal(chat_open(&chat, model, t, family, why), CORE_ERR_OK);
    const enum core_err err =
        corpus_make(t, family ? &chat : NULL, (struct slice){w->data, w->size}, held_out, mix, &sink, summary, why);
    if (family) chat_close(&chat);
    return err;
}

static void release(struct got *g)
{
    free(g->tokens[0]);
    free(g->tokens[1]);
}

// A text of several blocks, in which a byte is a token: the parts together are the text, cut at a line near its end.
static void a_long_text_is_cut_near_its_end(void **state)
{
    const size_t size = 2500000;
    uint8_t *text = malloc(size);
    for (size_t i = 0; i < size; i++) text[i] = i % 61 == 60 ? '\n' : i % 7 == 6 ? ' ' : (uint8_t)('a' + i % 23);
    struct writer w = begin();
    for (size_t at = 0; at < size; at += 700001)
        put(&w, DOCUMENT_TEXT, NULL, (struct slice){text + at, size - at < 700001 ? size - at : 700001});
    put(&w, DOCUMENT_END, NULL, (struct slice){0});
    struct got g;
    struct corpus_summary summary;
    char why[CONFIG_WHY_SIZE];
    assert_int_equal(make(&w, NULL, &g, &summary, why), CORE_ERR_OK);
    assert_int_equal(g.count[0] + g.count[1], size + 1);
    for (size_t i = 0; i < size; i++)
        if ((i < g.count[0] ? g.tokens[0][i] : g.tokens[1][i - g.count[0]]) != text[i]) fail_msg("byte %zu", i);
    assert_int_equal(g.tokens[1][g.count[1] - 1], 266);  // <|endoftext|>
    assert_in_range(g.count[1], size / 10 - 61, size / 10 + 1);
    assert_int_equal(g.tokens[0][g.count[0] - 1], '\n');
    assert_int_equal(summary.documents, 1);
    assert_int_equal(summary.bytes[0] + summary.bytes[1], size);
    assert_int_equal(summary.tokens[0] + summary.tokens[1], size + 1);
    release(&g);
    free(text);
}

// Of many documents whole ones are held out, the same in any order, and a repeated one never on both sides.
static void some_documents_are_held_out_whole(void **state)
{
    enum { UNIQUE = 95 };  // a tenth is 19 of 190, which takes ten pairs
    bool held[UNIQUE];
    for (int round = 0; round < 2; round++) {
        struct writer w = begin();
        char text[64];
        for (int i = 0; i < 2 * UNIQUE; i++) {
            snprintf(text, sizeof text, "document %02d says so\n", (round ? 2 * UNIQUE - 1 - i : i) % UNIQUE);
            put(&w, DOCUMENT_TEXT, NULL, of(text));
            put(&w, DOCUMENT_END, NULL, (struct slice){0});
        }
        struct got g;
        struct corpus_summary summary;
        char why[CONFIG_WHY_SIZE];
        int seen[UNIQUE][CORPUS_PARTS] = {{0}}, out = 0;
        assert_int_equal(make(&w, NULL, &g, &summary, why), CORE_ERR_OK);
        for (int part = 0; part < CORPUS_PARTS; part++)
            for (size_t i = 0; i < g.count[part]; i += 21)
                seen[10 * (g.tokens[part][i + 9] - '0') + g.tokens[part][i + 10] - '0'][part]++;
        for (int i = 0; i < UNIQUE; i++) {
            assert_true(seen[i][0] + seen[i][1] == 2 && seen[i][0] != 1);
            if (round) assert_int_equal(held[i], seen[i][1] > 0);
            held[i] = seen[i][1] > 0;
            out += held[i];
        }
        assert_int_equal(out, 10);
        release(&g);
    }
}

static void what_is_given_is_held_out(void **state)
{
    struct writer w = begin();
    for (int i = 0; i < 30; i++) {
        put(&w, DOCUMENT_TEXT, NULL, of("ab"));
        put(&w, DOCUMENT_END, NULL, (struct slice){0});
    }
    uint8_t other[64];
    held_out = (struct slice){other, DOCUMENTS_MAGIC + 2 * DOCUMENT_HEAD + 2};
    memcpy(other, file, held_out.size);
    memcpy(other + DOCUMENTS_MAGIC + DOCUMENT_HEAD, "cd", 2);
    struct got g;
    struct corpus_summary summary;
    char why[CONFIG_WHY_SIZE];
    assert_int_equal(make(&w, NULL, &g, &summary, why), CORE_ERR_OK);
    assert_int_equal(g.count[0], 30 * 3);
    assert_int_equal(g.count[1], 3);
    assert_true(g.tokens[1][0] == 'c' && g.tokens[1][1] == 'd' && summary.documents == 31);
    release(&g);
    held_out = (struct slice){0};
}

static void conversations_teach_answers(void **state)
{
    struct writer w = begin();
    for (int i = 0; i < 3; i++) {
        put(&w, DOCUMENT_MESSAGE, "user", of("One?"));
        put(&w, DOCUMENT_MESSAGE, i == 1 ? "tool" : "assistant", of("uno"));
        put(&w, DOCUMENT_END, NULL, (struct slice){0});
    }
    struct got g;
    struct corpus_summary summary;
    char why[CONFIG_WHY_SIZE];
    assert_int_equal(make(&w, "mistral", &g, &summary, why), CORE_ERR_OK);
    assert_int_equal(summary.left_out, 1);
    for (int part = 0; part < CORPUS_PARTS; part++) {
        assert_int_equal(summary.tokens[part], 4);  // u n o </s>
        assert_int_equal(summary.bytes[part], 3);
        assert_int_equal(g.count[part], 1 + 1 + 4 + 1 + 4);
    }
    release(&g);
    assert_int_equal(make(&w, NULL, &g, &summary, why), CORE_ERR_UNSUPPORTED);
    assert_string_equal(why, "the data has conversations, but the model has no supported chat template");
    w.size -= 7;
    assert_int_equal(make(&w, "mistral", &g, &summary, why), CORE_ERR_MALFORMED);
    w.size = DOCUMENTS_MAGIC;
    assert_int_equal(make(&w, "mistral", &g, &summary, why), CORE_ERR_TOO_SHORT);
}

// Nobody in it is the assistant: its training would seem to go well.
static void conversations_without_answers_are_refused(void **state)
{
    struct writer w = begin();
    for (int i = 0; i < 5; i++) {
        put(&w, DOCUMENT_MESSAGE, "human", of("One?"));
        put(&w, DOCUMENT_MESSAGE, "ai", of("uno"));
        put(&w, DOCUMENT_END, NULL, (struct slice){0});
    }
    struct got g;
    struct corpus_summary summary;
    char why[CONFIG_WHY_SIZE];
    assert_int_equal(make(&w, "mistral", &g, &summary, why), CORE_ERR_UNSUPPORTED);
    assert_string_equal(why,
                        "there is nothing to learn in the data: a model learns what 'assistant' says after 'user', "
                        "and its messages are by 'human', 'ai'");
    release(&g);
}

// Conversations are mixed into the training part alone, between its documents and in that share; a short text is
// repeated until each of them has been there.
static void conversations_are_mixed_in(void **state)
{
    enum { MIXED = 7 };
    static uint8_t other[1024];
    struct writer w = begin();
    for (int i = 0; i < MIXED; i++) {
        put(&w, DOCUMENT_MESSAGE, "user", of("?"));
        put(&w, DOCUMENT_MESSAGE, "assistant", (struct slice){(const uint8_t *)"1234567" + i, 1});
        put(&w, DOCUMENT_END, NULL, (struct slice){0});
    }
    memcpy(other, file, w.size);
    const struct corpus_mix third = {.documents = {other, w.size}, .percent = 33};
    w = begin();
    for (int i = 0; i < 4; i++) {
        put(&w, DOCUMENT_MESSAGE, "user", of("?"));
        put(&w, DOCUMENT_MESSAGE, "assistant", of("a"));
        put(&w, DOCUMENT_END, NULL, (struct slice){0});
    }
    struct got g;
    struct corpus_summary summary;
    char why[CONFIG_WHY_SIZE];
    mix = &third;
    assert_int_equal(make(&w, "mistral", &g, &summary, why), CORE_ERR_OK);
    mix = NULL;
    size_t own = 0, seen[MIXED] = {0}, mixed = 0, together = 0;
    for (size_t i = 0; i < g.count[0]; i++) {
        const uint32_t token = g.tokens[0][i];
        own += token == 'a';
        together = token == 'a' ? 0 : together;
        if (token < '1' || token > '7') continue;
        seen[token - '1']++;
        mixed++;
        assert_true(++together <= 1);
    }
    for (size_t i = 0; i < MIXED; i++) assert_in_range(seen[i], 1, 2);
    assert_in_range(own, mixed - 2, mixed + 2);  // an own answer has two learned tokens, with its end
    assert_int_equal(summary.mixed, MIXED);
    for (size_t i = 0; i < g.count[1]; i++) assert_true(g.tokens[1][i] < '1' || g.tokens[1][i] > '7');
    release(&g);
}

const struct CMUnitTest corpus_tests[] = {
    cmocka_unit_test(a_long_text_is_cut_near_its_end),
    cmocka_unit_test(some_documents_are_held_out_whole),
    cmocka_unit_test(what_is_given_is_held_out),
    cmocka_unit_test(conversations_teach_answers),
    cmocka_unit_test(conversations_without_answers_are_refused),
    cmocka_unit_test(conversations_are_mixed_in),
    {0},
};
