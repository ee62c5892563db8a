// Requests of the API: whatever is read has texts that a model can be asked, whatever is refused says why.
#include "llm/api/dialect.h"
#include "llm/api/rerank.h"
#include "llm/api/read.h"
#include "llm/api/embeddings.h"
#include "core/check.h"
#include "llm/model/text/chat_v1.h"
#include "core/utf8.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    struct request r;
    struct request_error why = {0};
    size_t count = 0;
    while (dialect_at(count)) count++;
    enum { OTHERS = 6 };
    static const struct dialect *const others[OTHERS] = {&openai_tokenize, &openai_detokenize, &openai_vectors,
                                                         &ollama_vectors,  &ollama_vector,     &ranks};
    const size_t which = data[0] % (count + OTHERS);
    const struct dialect *dialect = which < count ? dialect_at(which) : others[which - count];
    if (!request_read(&r, dialect, (struct slice){data + 1, size - 1}, &why)) {
        check(why.status >= 400 && why.message[0]);
        json_decref(dialect->error(&why));
        return 0;
    }
    for (size_t i = 0; i < r.message_count; i++)
        check(r.messages[i].role.size && utf8_good(r.messages[i].content) == r.messages[i].content.size);
    check(r.kind != REQUEST_CHAT || r.message_count || r.load_only);
    struct sampling drawn = r.sampling;
    struct logit_bias bias = r.bias;
    sampling_defaults_fill(&chat_v1_usual, &drawn, &bias);  // what isn't said is the model's
    check(sampling_check(&drawn) == CORE_ERR_OK);
    check(r.bias.presence >= -2 && r.bias.frequency <= 2 && r.bias.bias_count <= LOGIT_BIASES_MAX);
    for (uint32_t i = 0; i < r.bias.bias_count; i++) check(r.bias.biases[i].by >= -100 && r.bias.biases[i].by <= 100);
    check(r.n * (r.prompts ? json_array_size(r.prompts) : 1) <= REQUEST_CHOICES_MAX);
    for (size_t i = 0; i < json_array_size(r.prompts); i++)
        check(request_prompt(&r, i, &why) && (r.tokens || r.prompt.data));
    request_forget(&r);
    request_free(&r);
    return 0;
}
