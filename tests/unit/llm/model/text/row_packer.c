// Packed rows: each trained token is trained once, behind the tokens that precede it in its own row.
#include "llm/model/text/row_packer.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/data.h"
#include "unit/llm/model/text/parts.h"

// Tokens below OPENING are the system text. All others occur once, and ascend within a row.
enum { OPENING = 6, ROWS = 200, TOKENS_MAX = 8192 };

static uint32_t trained[TOKENS_MAX], row_start[TOKENS_MAX], token_count;

static enum core_err keep_packed(void *parts, uint32_t part, const void *data, size_t size)
{
    return chat_tokens_append((struct chat_tokens *)parts + part, data, size / sizeof(uint32_t), true);
}

// The row arrives in pieces of `piece` tokens.
static void add_row(const struct corpus_sink *sink, uint32_t part, uint32_t asked, uint32_t answered, uint32_t piece)
{
    uint32_t tokens[512], count = 0;
    const uint32_t first = token_count;
    for (; count < OPENING; count++) tokens[count] = count | DATA_ONLY_READ;
    for (uint32_t i = 0; i <= asked + answered; i++) {
        row_start[token_count] = first;
        trained[token_count] = i >= asked && i < asked + answered;
        tokens[count++] = token_count | (trained[token_count] ? 0 : DATA_ONLY_READ);
        token_count++;
    }
    for (uint32_t at = 0; at < count; at += piece) {
        const size_t size = (count - at < piece ? count - at : piece) * sizeof *tokens;
        assert_int_equal(sink->write(sink->context, part, tokens + at, size), 0);
    }
    assert_int_equal(sink->end_document(sink->context), 0);
}

// Counts the part's trained tokens in `seen`; returns the number of rows that begin with the system text.
static uint32_t read_part(const struct chat_tokens *part, uint32_t window, uint32_t *seen)
{
    uint32_t whole = 0;
    assert_int_equal(part->count % window, 0);
    for (const uint32_t *w = part->tokens; w < part->tokens + part->count; w += window) {
        assert_true(w[0] & DATA_WINDOW);
        for (struct data_row row = {0}; data_row_next((const uint8_t *)w, window, &row);) {
            uint32_t before = w[row.opening ? 0 : row.from] & DATA_ID;
            whole += before == 0;
            for (uint32_t i = 1; i < row.opening + row.end - row.from; i++) {
                const uint32_t token = w[i < row.opening ? i : row.from + i - row.opening], id = token & DATA_ID;
                assert_int_equal(id, before == OPENING - 1 ? row_start[id] : before + 1);
                seen[id] += !(token & DATA_ONLY_READ);
                before = id;
            }
        }
    }
    return whole;
}

static void pack(struct chat_tokens parts[2], uint32_t context, uint32_t longest)
{
    const struct corpus_sink out = {.write = keep_packed, .context = parts};
    struct row_packer *packer = row_packer_new(context, &out);
    const struct corpus_sink sink = row_packer_sink(packer);
    memset(trained, 0, sizeof trained);
    token_count = OPENING;
    for (uint32_t i = 0; i < ROWS; i++)
        add_row(&sink, i >= ROWS - 10, i % 31 ? 1 + i % 5 : longest, i % 17 ? 1 + i % 3 : longest, 1 + i % 40);
    assert_int_equal(row_packer_end(packer), 0);
    row_packer_free(packer);
}

static uint32_t check_parts(struct chat_tokens parts[2], uint32_t window)
{
    static uint32_t seen[TOKENS_MAX];
    memset(seen, 0, sizeof seen);
    const uint32_t whole = read_part(&parts[0], window, seen) + read_part(&parts[1], window, seen);
    assert_memory_equal(seen, trained, sizeof seen);
    for (int i = 0; i < 2; i++) free(parts[i].tokens);
    return whole;
}

static void short_rows_share_their_opening(void **state)
{
    struct chat_tokens parts[2] = {0};
    pack(parts, 40, 3);
    // A row has 5 tokens of its own on average, so 7 fit behind the opening; with 6 of them it takes 32 windows.
    assert_in_range(parts[0].count / 41, 27, 32);
    assert_int_not_equal(parts[0].tokens[OPENING] & DATA_ID, OPENING);  // shuffled
    assert_int_equal(check_parts(parts, 41), ROWS);
}

static void long_rows_are_cut(void **state)
{
    for (uint32_t context = 2; context < 70; context += 11) {
        struct chat_tokens parts[2] = {0};
        pack(parts, context, 150);
        check_parts(parts, context + 1);
    }
}

static void packed_rows_are_packed_again(void **state)
{
    for (uint32_t context = 9; context < 100; context += 80) {
        struct chat_tokens parts[2] = {0}, again[2] = {0};
        const struct corpus_sink out = {.write = keep_packed, .context = again};
        struct row_packer *packer = row_packer_new(context, &out);
        pack(parts, 40, 60);
        for (uint32_t i = 0; i < 2; i++) {
            const struct slice bytes = {(const uint8_t *)parts[i].tokens, parts[i].count * sizeof(uint32_t)};
            assert_int_equal(row_packer_add_packed(packer, i, bytes, 41), 0);
            free(parts[i].tokens);
        }
        assert_int_equal(row_packer_end(packer), 0);
        row_packer_free(packer);
        check_parts(again, context + 1);
    }
}

const struct CMUnitTest packer_tests[] = {cmocka_unit_test(short_rows_share_their_opening),
                                          cmocka_unit_test(long_rows_are_cut),
                                          cmocka_unit_test(packed_rows_are_packed_again),
                                          {0}};
