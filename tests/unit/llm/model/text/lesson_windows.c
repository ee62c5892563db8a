// A lesson as whole windows: each answer is learned in each epoch, behind its question. A byte is a token.
#include "llm/model/text/lesson_windows.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/data.h"
#include "llm/model/text/documents.h"
#include "unit/llm/model/text/parts.h"

enum { WINDOWS_MAX = 4096, WINDOW_MAX = 129, PAIRS = 30 };

static uint8_t window_file[1 << 16];
static uint32_t windows[WINDOWS_MAX][WINDOW_MAX];
static size_t window_count;

static struct writer begin_file(void)
{
    struct writer w = writer_over(window_file, sizeof window_file);
    uint8_t magic[DOCUMENTS_MAGIC];
    documents_begin(magic);
    write_bytes(&w, magic, sizeof magic);
    return w;
}

static void put_record(struct writer *w, enum document_kind kind, const char *role, const char *text)
{
    uint8_t head[DOCUMENT_HEAD];
    documents_head(head, kind, (uint32_t)(strlen(text) + (role ? 4 + strlen(role) : 0)));
    write_bytes(w, head, sizeof head);
    if (role) write_slice(w, of(role));
    write_bytes(w, text, strlen(text));
}

static void put_exchange(struct writer *w, const char *question, const char *answer)
{
    put_record(w, DOCUMENT_MESSAGE, "user", question);
    put_record(w, DOCUMENT_MESSAGE, "assistant", answer);
    put_record(w, DOCUMENT_END, NULL, "");
}

static enum core_err keep_window(void *context, uint32_t part, const void *data, size_t size)
{
    assert_true(part == 0 && size == (*(uint32_t *)context + 1) * sizeof(uint32_t) && window_count < WINDOWS_MAX);
    memcpy(windows[window_count++], data, size);
    return CORE_ERR_OK;
}

// Returns the number of epochs.
static uint32_t make_windows(const struct writer *w, const char *family, uint32_t context)
{
    struct tokenizer *t;
    struct chat chat;
    struct lesson_windows_count count;
    char why[CONFIG_WHY_SIZE];
    const struct gguf *model = byte_model("", &t);
    window_count = 0;
    assert_int_equal(chat_open(&chat, model, t, family, why), CORE_ERR_OK);
    assert_int_equal(lesson_windows_make(&chat, (struct slice){w->data, w->size}, context,
                                         &(struct corpus_sink){.write = keep_window, .context = &context}, &count, why),
                     CORE_ERR_OK);
    chat_close(&chat);
    assert_int_equal(count.windows, window_count);
    for (size_t i = 0; i < window_count; i++) {
        uint32_t learned = 0;
        for (uint32_t at = 1; at <= context; at++) learned += !(windows[i][at] & DATA_ONLY_READ);
        assert_true(learned > 0);
    }
    return count.epochs;
}

// Position of the text's tokens, each with `flag`, in a window from `from` on; WINDOW_MAX: none.
static size_t find_in(const uint32_t *window, uint32_t context, size_t from, const char *text, uint32_t flag)
{
    for (size_t at = from, size = strlen(text); at + size <= context + 1; at++) {
        size_t i = 0;
        while (i < size && window[at + i] == ((uint8_t)text[i] | flag)) i++;
        if (i == size) return at;
    }
    return WINDOW_MAX;
}

static uint32_t times_learned(const char *question, const char *answer, uint32_t context)
{
    uint32_t times = 0;
    for (size_t i = 0; i < window_count; i++) {
        const size_t asked = question ? find_in(windows[i], context, 0, question, DATA_ONLY_READ) : 0;
        times += find_in(windows[i], context, asked + 1, answer, 0) < WINDOW_MAX;
    }
    return times;
}

static void each_answer_follows_its_question_once_an_epoch(void **state)
{
    static const char *const families[] = {"chatml", "llama3", "qwen3", "mistral"};
    char questions[PAIRS][8], answers[PAIRS][24];
    struct writer w = begin_file();
    for (int i = 0; i < PAIRS; i++) {
        snprintf(questions[i], sizeof questions[i], "q%02d?", i);
        snprintf(answers[i], sizeof answers[i], "a%02d%.*s", i, i % 13, ".............");
        put_exchange(&w, questions[i], answers[i]);
    }
    for (size_t f = 0; f < sizeof families / sizeof *families; f++) {
        const uint32_t epochs = make_windows(&w, families[f], 128);
        for (int i = 0; i < PAIRS; i++) assert_int_equal(times_learned(questions[i], answers[i], 128), epochs);
        assert_in_range(window_count, epochs, epochs * PAIRS / 2);  // several share a window, ..
        for (size_t i = 1; i < window_count; i++) assert_int_equal(windows[i][0], windows[0][0]);  // .. from its start
        assert_memory_not_equal(windows[0], windows[window_count / epochs], 4 * sizeof windows[0]);
    }
}

// Each of these letters is in the text once.
static void long_documents_are_learned_whole(void **state)
{
    static const char prose[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ", answer[] = "abcdefghijklmnopqrstuvwxyz";
    char question[300] = "";
    struct writer w = begin_file();
    memset(question, '?', sizeof question - 1);
    put_record(&w, DOCUMENT_TEXT, NULL, prose);
    put_record(&w, DOCUMENT_END, NULL, "");
    put_exchange(&w, question, answer);
    for (uint32_t context = 2; context <= 128; context *= 4) {
        const uint32_t epochs = make_windows(&w, "chatml", context);
        for (const char *at = prose + 1; *at; at++)
            assert_in_range(times_learned(NULL, (char[]){*at, 0}, context), epochs, 2 * epochs);
        for (const char *at = answer; *at; at++)
            assert_in_range(times_learned(NULL, (char[]){*at, 0}, context), epochs, 2 * epochs);
    }
}

static void nothing_to_learn_gives_no_windows(void **state)
{
    struct writer w = begin_file();
    make_windows(&w, "chatml", 32);
    assert_int_equal(window_count, 0);
    put_record(&w, DOCUMENT_MESSAGE, "user", "Anybody there?");
    put_record(&w, DOCUMENT_END, NULL, "");
    make_windows(&w, "chatml", 32);
    assert_int_equal(window_count, 0);
}

const struct CMUnitTest window_tests[] = {
    cmocka_unit_test(each_answer_follows_its_question_once_an_epoch),
    cmocka_unit_test(long_documents_are_learned_whole),
    cmocka_unit_test(nothing_to_learn_gives_no_windows),
    {0},
};
