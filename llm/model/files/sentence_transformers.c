#include "llm/model/files/sentence_transformers.h"

#include <stdio.h>
#include <string.h>

#include "llm/model/files/family.h"
#include "llm/model/files/gguf.h"
#include "llm/model/files/gguf_write.h"
#include "llm/model/files/json.h"
#include "llm/model/files/error_text.h"

enum { MEAN = 1, FIRST = 2, JUDGE = 4, KEY = 64 };  // as llama.cpp numbers them
enum { PAIR_LEAST = 8 };                            // tokens that a pair of texts needs

static const char pooling_key[] = "pooling_type", longest_key[] = "max_sequence_length",
                  squashed_key[] = "classifier.sigmoid", separated_key[] = "tokenizer.ggml.add_sep_token";

static const char *key_of(const struct model_config *c, const char *name, char room[KEY])
{
    snprintf(room, KEY, "%s.%s", families[c->family]->name, name);
    return room;
}

enum core_err sentence_transformers_of(const struct gguf *file, const struct model_config *config,
                                       struct sentence_transformers *out, char *why)
{
    char room[KEY];
    uint64_t pooling, longest;
    if (!gguf_whole(file, key_of(config, pooling_key, room), &pooling)) pooling = MEAN;
    if (!gguf_whole(file, key_of(config, longest_key, room), &longest)) longest = config->context;
    *out = (struct sentence_transformers){.longest = longest >= 2 && longest < config->context ? (uint32_t)longest
                                                                                               : config->context,
                                          .first = pooling != MEAN,
                                          .judges = pooling == JUDGE};
    if (out->judges && !gguf_flag(file, key_of(config, squashed_key, room), &out->squashed)) out->squashed = false;
    if (out->judges && !gguf_flag(file, separated_key, &out->separated)) out->separated = false;
    if (out->judges && out->longest < PAIR_LEAST)
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "its context of %u tokens is too short for a query and a document", out->longest);
    if (pooling == MEAN || pooling == FIRST || pooling == JUDGE) return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_UNSUPPORTED, "unsupported pooling or embedding module (%s %llu)",
                          key_of(config, pooling_key, room), (unsigned long long)pooling);
}

// ---- of a folder ----

// The layers of a cross-encoder in its folder, in the order of the GGUF file's.
static const char *const gguf_names[] = {"cls.weight", "cls.bias", "cls.output.weight", "cls.output.bias"};
enum { TENSORS = sizeof gguf_names / sizeof gguf_names[0] };
static const struct judge {
    const char *class;  // in config.json
    const char *names[TENSORS];
    bool separated;
} judges[] = {
    {"BertForSequenceClassification",
     {"bert.pooler.dense.weight", "bert.pooler.dense.bias", "classifier.weight", "classifier.bias"},
     false},
    {"XLMRobertaForSequenceClassification",
     {"classifier.dense.weight", "classifier.dense.bias", "classifier.out_proj.weight", "classifier.out_proj.bias"},
     true},
};

// NULL: it is none.
static const struct judge *judge_of(const json_t *config)
{
    const json_t *class = json_array_get(json_object_get(config, "architectures"), 0);
    if (json_object_size(json_object_get(config, "id2label")) != 1) return NULL;
    for (size_t i = 0; i < sizeof judges / sizeof judges[0]; i++)
        if (json_is(class, judges[i].class)) return &judges[i];
    return NULL;
}

// As in CrossEncoder: by default, scores are between 0 and 1.
static bool is_squashed(const json_t *config)
{
    const json_t *newer = json_object_get(json_object_get(config, "sentence_transformers"), "activation_fn"),
                 *older = json_object_get(config, "sbert_ce_default_activation_function");
    const char *said = json_string_value(newer ? newer : older);
    return !said || !strstr(said, "Identity");
}

// Any other module would change the vectors, such as a Dense layer behind the pooling.
static enum core_err check_modules(const json_t *modules, char *why)
{
    const json_t *module;
    size_t i;
    json_array_foreach(modules, i, module)
    {
        const char *type = json_string_value(json_object_get(module, "type"));
        const json_t *path = json_object_get(module, "path");
        const char *dot = type ? strrchr(type, '.') : NULL, *name = dot ? dot + 1 : type ? type : "";
        if (strcmp(name, "Transformer") == 0 || strcmp(name, "Normalize") == 0) continue;
        if (strcmp(name, "Pooling") == 0 && json_is(path, "1_Pooling")) continue;
        return error_text_say(
            why, CORE_ERR_UNSUPPORTED,
            "modules.json: unsupported module '%.40s'; expected Transformer, Pooling in 1_Pooling, and Normalize",
            error_text_name((struct slice){(const uint8_t *)name, strlen(name)}).text);
    }
    return CORE_ERR_OK;
}

// MEAN or FIRST; 0: another mode, or several. Version 6 writes a word or a list of words, earlier ones a flag for each.
static uint32_t pooling_of(const json_t *pooling)
{
    static const char *const others[] = {"pooling_mode_max_tokens", "pooling_mode_mean_sqrt_len_tokens",
                                         "pooling_mode_weightedmean_tokens", "pooling_mode_lasttoken"};
    const json_t *mode = json_object_get(pooling, "pooling_mode");
    if (json_array_size(mode) == 1) mode = json_array_get(mode, 0);
    if (mode && !json_is_null(mode)) return json_is(mode, "mean") ? MEAN : json_is(mode, "cls") ? FIRST : 0;
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (json_is_true(json_object_get(pooling, others[i]))) return 0;
    if (!json_is_true(json_object_get(pooling, "pooling_mode_cls_token"))) return MEAN;
    return json_is_true(json_object_get(pooling, "pooling_mode_mean_tokens")) ? 0 : FIRST;
}

enum core_err sentence_transformers_put(const struct sentence_transformers_files *files,
                                        const struct model_config *config, struct gguf_writer *out, char *why)
{
    char room[KEY];
    uint64_t longest;
    const uint32_t pooling = pooling_of(files->pooling);
    const struct judge *judge = judge_of(files->config);
    const enum core_err err = check_modules(files->modules, why);
    if (err) return err;
    if (!pooling)
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "1_Pooling/config.json: unsupported pooling mode; expected mean or CLS");
    gguf_put_whole(out, key_of(config, pooling_key, room), judge ? JUDGE : pooling);
    if (judge) gguf_put_flag(out, key_of(config, squashed_key, room), is_squashed(files->config));
    if (judge && judge->separated) gguf_put_flag(out, separated_key, true);
    const bool limited = json_whole(json_object_get(files->settings, "max_seq_length"), &longest) ||
                         json_whole(json_object_get(files->tokenizer, "model_max_length"), &longest);
    if (limited && longest >= 2 && longest < config->context)
        gguf_put_whole(out, key_of(config, longest_key, room), (uint32_t)longest);
    return CORE_ERR_OK;
}

bool sentence_transformers_tensor_at(const json_t *config, size_t i, struct sentence_transformers_tensor *out)
{
    const struct judge *judge = judge_of(config);
    if (!judge || i >= TENSORS) return false;
    *out = (struct sentence_transformers_tensor){gguf_names[i], judge->names[i]};
    return true;
}

const char *sentence_transformers_tensor_name(struct slice name)
{
    for (size_t i = 0; i < TENSORS; i++)
        if (name.size == strlen(gguf_names[i]) && memcmp(name.data, gguf_names[i], name.size) == 0)
            return gguf_names[i];
    return NULL;
}
