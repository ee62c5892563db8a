#include "llm/api/infill.h"

// As their makers call them. Files may have them as ordinary tokens, and SentencePiece's sign is a space there.
static const struct {
    const char *before, *behind, *missing, *ends[ANSWER_ENDS];
} families[] = {
    // Qwen 2.5 Coder, CodeGemma
    {"<|fim_prefix|>",
     "<|fim_suffix|>",
     "<|fim_middle|>",
     {"<|endoftext|>", "<|fim_pad|>", "<|repo_name|>", "<|file_sep|>", "<|file_separator|>"}},
    // StarCoder, Granite, Refact
    {"<fim_prefix>",
     "<fim_suffix>",
     "<fim_middle>",
     {"<|endoftext|>", "<fim_pad>", "<repo_name>", "<reponame>", "<file_sep>", "<filename>"}},
    // SantaCoder
    {"<fim-prefix>", "<fim-suffix>", "<fim-middle>", {"<|endoftext|>", "<fim-pad>"}},
    // DeepSeek Coder
    {"<｜fim▁begin｜>", "<｜fim▁hole｜>", "<｜fim▁end｜>", {"<｜end▁of▁sentence｜>"}},
    // GLM
    {"<|code_prefix|>", "<|code_suffix|>", "<|code_middle|>", {"<|endoftext|>"}},
    // Code Llama
    {"▁<PRE>", "▁<SUF>", "▁<MID>", {"▁<EOT>"}},
    {" <PRE>", " <SUF>", " <MID>", {" <EOT>"}},
};

bool infill_find(const struct tokenizer *t, struct infill *out)
{
    for (size_t i = 0; i < sizeof families / sizeof *families; i++) {
        *out = (struct infill){.before = tokenizer_find(t, families[i].before),
                               .behind = tokenizer_find(t, families[i].behind),
                               .missing = tokenizer_find(t, families[i].missing)};
        if (out->before == TOKEN_NONE || out->behind == TOKEN_NONE || out->missing == TOKEN_NONE) continue;
        for (size_t k = 0; k < ANSWER_ENDS && families[i].ends[k]; k++) {
            const uint32_t end = tokenizer_find(t, families[i].ends[k]);
            if (end != TOKEN_NONE) out->ends.tokens[out->ends.count++] = end;
        }
        return true;
    }
    return false;
}
