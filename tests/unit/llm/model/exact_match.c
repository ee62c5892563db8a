// Right answers to test rows: the count is that of writing each answer token by token, and the rows' common beginning
// is read once.
#include "llm/model/answer/exact_match.h"

#include "unit_test.h"

#include <stdio.h>

#include "llm/model/files/base.h"
#include "llm/model/text/test_rows.h"
#include "unit/llm/model/tiny.h"

enum { QUESTIONS = 70, WRITTEN_MOST = 24, FILE_BYTES = 1 << 17 };

static const char system_text[] = "Name the intent of each question, and nothing else.";

static struct slice of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static struct writer begin_file(void)
{
    struct writer w = writer_over(malloc(FILE_BYTES), FILE_BYTES);
    uint8_t magic[DOCUMENTS_MAGIC];
    assert_non_null(w.data);
    documents_begin(magic);
    write_bytes(&w, magic, sizeof magic);
    return w;
}

static void say(struct writer *w, const char *role, struct slice text)
{
    write_u8(w, DOCUMENT_MESSAGE);
    write_u32(w, (uint32_t)(4 + strlen(role) + text.size));
    write_slice(w, of(role));
    write_bytes(w, text.data, text.size);
}

static void end_document(struct writer *w)
{
    write_u8(w, DOCUMENT_END);
    write_u32(w, 0);
    assert_false(w->overflowed);
}

static void add_row(struct writer *w, const char *question, struct slice answer)
{
    say(w, "system", of(system_text));
    say(w, "user", of(question));
    say(w, "assistant", answer);
    end_document(w);
}

static struct slice file_of(const struct writer *w)
{
    return (struct slice){w->data, w->size};
}

// ---- a model ----

struct fixture {
    struct hip_device *device;
    struct slice file;
    struct model_base *base;
    struct tokenizer *tokenizer;
    struct chat chat;
    struct exact_match_model model;
    struct answer_reader *reader;
};

static void fixture_open(struct fixture *f, enum model_family family)
{
    char why[CONFIG_WHY_SIZE];
    struct model_config config = tiny_config(family);
    config.tied = false;  // else it repeats the last token
    *f = (struct fixture){.file = tiny_model(&config, HIP_WEIGHT_Q8_0, 3)};
    assert_int_equal(hip_device_open("cpu", &(struct hip_options){.threads = 1}, &f->device), 0);
    assert_int_equal(model_base_open(&f->base, f->file, why), CORE_ERR_OK);
    assert_int_equal(tokenizer_open(&f->tokenizer, model_base_file(f->base), why), CORE_ERR_OK);
    assert_int_equal(chat_open(&f->chat, model_base_file(f->base), f->tokenizer, NULL, why), CORE_ERR_OK);
    f->model = (struct exact_match_model){.reader = {.config = model_base_config(f->base),
                                                     .weights = model_base_weights(f->base),
                                                     .profile = HIP_PROFILE_ANSWER_Q8,
                                                     .rows = 512,
                                                     .context = ANSWER_CONTEXT},
                                          .tokenizer = f->tokenizer,
                                          .chat = &f->chat};
    assert_int_equal(answer_reader_open(&f->reader, f->device, &f->model.reader), CORE_ERR_OK);
}

static void fixture_close(struct fixture *f)
{
    answer_reader_close(f->reader);
    chat_close(&f->chat);
    tokenizer_close(f->tokenizer);
    model_base_close(f->base);
    hip_device_close(f->device);
    free((void *)(uintptr_t)f->file.data);
}

struct written {
    uint32_t tokens[WRITTEN_MOST];
    size_t prompt;
};

// Greedy decoding of one text, a token in each pass.
static struct written write_answer(struct fixture *f, const char *question)
{
    const struct chat_message messages[] = {{of("system"), of(system_text)}, {of("user"), of(question)}};
    struct chat_tokens prompt = {0};
    struct answer *a;
    assert_int_equal(chat_encode_why(&f->chat, messages, 2, CHAT_ANSWER, &prompt, NULL), CORE_ERR_OK);
    for (size_t i = 0; i < prompt.count; i++) prompt.tokens[i] &= ~DATA_ONLY_READ;
    struct written w = {.prompt = prompt.count};
    assert_int_equal(answer_open(&a, f->reader, NULL), CORE_ERR_OK);
    assert_int_equal(answer_add(a, prompt.tokens, prompt.count), CORE_ERR_OK);
    for (size_t i = 0; i < WRITTEN_MOST; i++) {
        while (!answer_ready(a)) assert_int_equal(answers_read(f->reader, &a, 1), CORE_ERR_OK);
        assert_int_equal(answer_next(a, &w.tokens[i]), CORE_ERR_OK);
    }
    answer_close(a);
    free(prompt.tokens);
    return w;
}

// The text before its end; false: it has none, or a control token.
static bool text_of(const struct fixture *f, const struct written *w, struct writer *text)
{
    for (size_t i = 0; i < WRITTEN_MOST; i++) {
        uint8_t piece[8];
        if (w->tokens[i] == TINY_STOP || chat_stops(&f->chat, w->tokens[i])) return true;
        if (w->tokens[i] < TINY_BYTES) return false;
        write_bytes(text, piece, tokenizer_piece(f->tokenizer, w->tokens[i], piece, sizeof piece));
    }
    return false;
}

static bool go_on(void *context)
{
    int *passes = context;  // that may be taken; NULL: all
    return !passes || --*passes > 0;
}

static uint32_t last_new_token(const struct written *w)
{
    for (size_t last = WRITTEN_MOST - 1;; last--) {
        size_t first = 0;
        while (w->tokens[first] != w->tokens[last]) first++;
        if (first == last) return w->tokens[last];
    }
}

// Random weights hardly ever end an answer, so tokens that they do write become ends.
static void counts_as_greedy_decoding(enum model_family family)
{
    static struct written written[QUESTIONS];
    struct fixture f;
    struct writer file = begin_file();
    char questions[QUESTIONS][32];
    uint64_t rows = 0, right = 0, tokens = 0;
    fixture_open(&f, family);
    for (int i = 0; i < QUESTIONS; i++) {
        snprintf(questions[i], sizeof questions[i], "%c%d and the card?", 'A' + i % 26, i * i);
        written[i] = write_answer(&f, questions[i]);
    }
    for (size_t i = 0; i < 6; i++) f.chat.stops[i] = last_new_token(&written[i]);
    for (int i = 0; i < QUESTIONS; i++) {
        uint8_t bytes[8 * WRITTEN_MOST] = "\n ";
        struct writer text = writer_over(bytes + 2, sizeof bytes - 4);
        const bool ends = text_of(&f, &written[i], &text);
        const size_t size = text.size;
        const bool shorter = size && !test_rows_is_space(text.data[size - 1]);
        add_row(&file, questions[i], (struct slice){text.data, size});
        add_row(&file, questions[i], (struct slice){bytes, size + 2});
        if (shorter) add_row(&file, questions[i], (struct slice){text.data, size - 1});
        text.data[size] = 'x';
        add_row(&file, questions[i], (struct slice){text.data, size + 1});
        rows += 3 + shorter;
        right += 2 * ends;
        tokens += (3 + shorter) * (written[i].prompt + WRITTEN_MOST);
    }
    assert_true(right >= 12 && rows > 256);  // the rows of a block

    struct exact_match *m;
    struct exact_match_counts counts;
    assert_int_equal(exact_match_open(&m, f.device, &f.model), CORE_ERR_OK);
    assert_int_equal(exact_match_read(m, file_of(&file), go_on, &(int){3}, &counts), CORE_ERR_INTERRUPTED);
    assert_int_equal(exact_match_read(m, file_of(&file), go_on, NULL, &counts), CORE_ERR_OK);
    assert_int_equal(counts.rows, rows);
    assert_int_equal(counts.right, right);
    assert_int_equal(counts.unfit, 0);
    assert_true(counts.tokens < tokens - rows * strlen("Name the intent of each question"));
    exact_match_close(m);
    fixture_close(&f);
    free(file.data);
}

static void attention_counts_as_greedy_decoding(void **state)
{
    counts_as_greedy_decoding(FAMILY_LLAMA);
}

static void recurrences_count_as_greedy_decoding(void **state)
{
    counts_as_greedy_decoding(FAMILY_QWEN35);
}

static void long_rows_and_broken_files_are_told(void **state)
{
    struct fixture f;
    struct writer file = begin_file();
    struct exact_match *m;
    struct exact_match_counts counts;
    char question[300] = {0};
    fixture_open(&f, FAMILY_LLAMA);
    add_row(&file, memset(question, 'x', sizeof question - 1), of("yes"));
    add_row(&file, "Short?", of("yes"));
    assert_int_equal(exact_match_open(&m, f.device, &f.model), CORE_ERR_OK);
    assert_int_equal(exact_match_read(m, file_of(&file), go_on, NULL, &counts), CORE_ERR_OK);
    assert_true(counts.rows == 2 && counts.unfit == 1 && counts.right == 0);
    file.size -= 7;
    assert_int_equal(exact_match_read(m, file_of(&file), go_on, NULL, &counts), CORE_ERR_MALFORMED);
    assert_int_equal(test_rows_count(file_of(&file)), 0);
    assert_int_equal(exact_match_read(m, of("question,answer"), go_on, NULL, &counts), CORE_ERR_MALFORMED);
    exact_match_close(m);
    fixture_close(&f);
    free(file.data);
}

// ---- rows ----

static void rows_are_found_in_the_data(void **state)
{
    struct writer rows = begin_file(), data = begin_file();
    uint64_t count;
    add_row(&rows, "Where is my card?", of("card_arrival"));
    add_row(&rows, "Where is  my card?\n", of("lost_card"));
    add_row(&rows, "Yes.", of("Good."));
    add_row(&rows, "Is it free?", of("fees"));
    say(&rows, "user", of("No row, since nobody answers."));
    end_document(&rows);
    for (int twice = 0; twice < 2; twice++) {
        say(&data, "user", of("Where is my card?"));
        say(&data, "assistant", of("Shall I look?"));
        say(&data, "user", of("Yes."));
        say(&data, "assistant", of("Good."));
        say(&data, "user", of("Is it free?"));
        end_document(&data);
    }
    assert_int_equal(test_rows_count(file_of(&rows)), 4);
    assert_int_equal(test_rows_count_in(file_of(&rows), file_of(&data), &count), CORE_ERR_OK);
    assert_int_equal(count, 2);
    free(rows.data);
    free(data.data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(attention_counts_as_greedy_decoding),
        cmocka_unit_test(recurrences_count_as_greedy_decoding),
        cmocka_unit_test(long_rows_and_broken_files_are_told),
        cmocka_unit_test(rows_are_found_in_the_data),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
