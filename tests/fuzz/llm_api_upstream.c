// Replies of another server: whatever bytes they have and wherever they are cut, they become an answer in every
// client's format, or an error that says why.
#include <stdlib.h>
#include <string.h>

#include "llm/api/dialect.h"
#include "llm/api/upstream.h"
#include "core/check.h"

static void read_lists(struct slice body)
{
    struct upstream_model models[UPSTREAM_MODELS_MAX];
    struct embeddings_made made;
    struct request_error why = {0};
    uint32_t count;
    enum upstream_program program;
    for (enum upstream_format f = UPSTREAM_OPENAI; f <= UPSTREAM_OLLAMA; f++) {
        if (upstream_models_read(f, body, models, &count, &program))
            for (uint32_t i = 0; i < count; i++) check(models[i].id[0] && strlen(models[i].id) < UPSTREAM_NAME_SIZE);
        if (upstream_embeddings(f, body, 1, &made, &why))
            for (uint32_t i = 0; i < made.width; i++) check(made.numbers[i] >= -1.01f && made.numbers[i] <= 1.01f);
        else
            check(why.status && why.message[0]);
        free((void *)made.numbers);
    }
    check(!upstream_refused(400, body, &why) && why.status == 400 && why.message[0]);
    static const char asked[] = "{\"think\":\"max\",\"max_tokens\":9}";
    struct text request = {0};
    check(text_add(&request, asked, strlen(asked)));
    for (int cuts = 1; upstream_cut(&request, 8, 400, body); cuts++) check(cuts <= 4);
    free(request.data);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) return 0;
    const struct core_hash root = {{0}};
    const size_t step = (size_t)data[0] + 1;
    const struct dialect *dialect = dialect_at(data[1] % 6);
    struct request asked = {.dialect = dialect, .kind = dialect->kind, .model = "m", .stream = true};
    struct reply reply;
    struct reply_choice choice = {0};
    const struct output_text nothing = {0};
    struct upstream_reply u = {0};
    struct request_error why = {0};
    struct text out = {0};
    bool good = true;
    data += 2;
    size -= 2;
    read_lists((struct slice){data, size});
    reply_begin(&reply, &asked, &root, (const uint8_t[REPLY_SERIAL_SIZE]){0});
    for (size_t at = 0; at < size && good; at += step) {
        const size_t piece = size - at < step ? size - at : step;
        good = upstream_hear(&u, (struct slice){data + at, piece}, &why);
        if (good && at + piece == size) good = upstream_finish(&u, &why);
        json_t *parsed = good ? upstream_take(&u) : NULL;
        if (!parsed) continue;
        const struct reply_delta delta = {
            .choice = &choice, .output = &nothing, .parsed = parsed, .end = u.over ? u.end : QUESTION_GOES_ON};
        check(dialect->write_delta(&reply, &delta, &out));
        json_decref(parsed);
        if (u.over) break;
    }
    if (!good) check(why.status >= 400 && why.message[0]);
    free(out.data);
    reply_free(&reply);
    output_parser_free(&choice.parser);
    upstream_reply_free(&u);
    return 0;
}
