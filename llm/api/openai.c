// One table lists all fields with their readers, which return false after an error, with the reason in `why`.
#include "llm/api/openai.h"
#include "llm/api/read.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/sampling.h"
#include "llm/api/output_format.h"
#include "llm/api/messages.h"
#include "llm/api/ollama.h"
#include "llm/api/passages.h"
#include "llm/api/picture.h"
#include "llm/api/tools.h"
#include "llm/model/files/json.h"

// ---- numbers and flags ----

static bool read_stream_options(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const char *key;
    json_t *option;
    if (!json_is_object(value)) return request_wrong(why, name, "an object");
    json_object_foreach((json_t *)value, key, option)
    {
        if (strcmp(key, "include_obfuscation") == 0 || json_is_false(option)) continue;
        const bool each = strcmp(key, "continuous_usage_stats") == 0;  // vLLM's
        if (!each && strcmp(key, "include_usage") != 0)
            return request_refuse(why, 400, "stream_options", "unknown_parameter",
                                  "'stream_options' supports only 'include_usage' and 'continuous_usage_stats'");
        if (!field_read_flag(each ? "stream_options.continuous_usage_stats" : "stream_options.include_usage", option,
                             each ? &r->usage_each : &r->usage, why))
            return false;
    }
    return true;
}

static bool read_unending(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return field_read_flag(name, value, &r->ignore_end, why);
}

static bool read_specials(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return field_read_flag(name, value, &r->special_tokens, why);
}

// As DeepSeek, GLM and Kimi have it: {"type": "enabled"}.
static bool read_thinking(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    if (!json_is_object(value)) return request_wrong(why, name, "an object");
    r->no_thinking = json_is(json_object_get(value, "type"), "disabled");
    return true;
}

// Chats say true and how many in `top_logprobs`, completions how many.
static bool read_logprobs(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    if (r->kind == REQUEST_CHAT) return field_read_flag(name, value, &r->logprobs, why);
    r->logprobs = true;
    return field_read_count(name, value, 0, 5, &r->top_logprobs, why);
}

static bool read_top_logprobs(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return field_read_count(name, value, 0, 20, &r->top_logprobs, why);
}

static bool read_n(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return field_read_count(name, value, 1, REQUEST_CHOICES_MAX, &r->n, why);
}

// All answers are given, none is left out.
static bool read_best(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const json_t *n = json_object_get(r->body, "n");
    if (json_is_integer(value) && json_integer_value(value) == (json_is_integer(n) ? json_integer_value(n) : 1))
        return true;
    return request_wrong(why, name, "equal to 'n': all choices are returned");
}

static bool read_true(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    (void)r;
    return json_is_true(value) ||
           request_refuse(why, 400, name, "unsupported_parameter", "'%s' must be true: false isn't supported", name);
}

// ---- texts ----

static bool read_tokens(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const json_t *item;
    size_t i;
    const size_t count = json_array_size(value);
    if (!json_is_array(value) || count > REQUEST_TOKENS_MAX) return request_wrong(why, name, "a list of tokens");
    free(r->tokens);
    r->tokens = malloc((count + 1) * sizeof *r->tokens);
    if (!r->tokens) return request_refuse(why, 503, name, NULL, "out of memory for the request");
    json_array_foreach(value, i, item)
    {
        uint32_t token;
        if (!field_read_count(name, item, 0, INT32_MAX, &token, why)) return false;
        r->tokens[i] = token;
    }
    r->token_count = count;
    return true;
}

bool openai_read_prompt(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const json_t *first = json_array_get(value, 0);
    if (r->kind == REQUEST_COMPLETION && !r->prompts && (json_is_string(first) || json_is_array(first))) {
        if (json_array_size(value) > REQUEST_CHOICES_MAX)
            return request_refuse(why, 400, name, NULL, "'%s' has more than %d texts", name, REQUEST_CHOICES_MAX);
        r->prompts = value;
        for (size_t i = json_array_size(value); i-- > 0;)
            if (!request_prompt(r, i, why)) return false;
        return true;
    }
    if (json_array_size(value) == 1 && json_is_string(first)) value = first;
    if (json_is_integer(first)) return read_tokens(r, name, value, why);
    if (!json_is_string(value)) return request_wrong(why, name, "a string, or a list of tokens");
    r->prompt = json_slice(value);
    if (r->prompt.size <= REQUEST_TEXT_MAX) return true;
    return request_refuse(why, 400, name, "string_above_max_length", "'%s' is too long: %zu bytes, and the limit is %d",
                          name, r->prompt.size, REQUEST_TEXT_MAX);
}

static bool read_messages(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return (!request_sees(r) || pictures_separate((json_t *)value, name, why)) && messages_read(r, name, value, why);
}

// ---- the table ----

enum {
    CHAT = 1 << REQUEST_CHAT,
    TEXT = 1 << REQUEST_COMPLETION,
    BOTH = CHAT | TEXT,
    TO = 1 << REQUEST_TOKENIZE,
    BACK = 1 << REQUEST_DETOKENIZE,
    ALL = BOTH | TO | BACK,
};

// `read` NULL: openai_read and tools_read do.
static const struct field fields[] = {
    {"model", ALL, field_model},
    {"messages", CHAT, read_messages},
    {"prompt", TEXT | TO, openai_read_prompt},
    {"content", TO, openai_read_prompt},
    {"tokens", BACK, read_tokens},
    {"max_tokens", BOTH, sampling_most},
    {"max_completion_tokens", CHAT, sampling_most},
    {"n_predict", BOTH, sampling_most},
    {"temperature", BOTH, sampling_temperature},
    {"top_p", BOTH, sampling_top_p},
    {"min_p", BOTH, sampling_min_p},
    {"top_k", BOTH, sampling_top_k},
    {"seed", BOTH, sampling_seed},
    {"stop", BOTH, sampling_stop},
    {"stream", BOTH, sampling_stream},
    {"stream_options", BOTH, read_stream_options},
    {"logprobs", BOTH, read_logprobs},
    {"top_logprobs", CHAT, read_top_logprobs},
    {"n", BOTH, read_n},
    {"best_of", TEXT, read_best},
    {"presence_penalty", BOTH, sampling_presence},
    {"frequency_penalty", BOTH, sampling_frequency},
    {"repeat_penalty", BOTH, sampling_repeat},
    {"repetition_penalty", BOTH, sampling_repeat},
    {"repeat_last_n", BOTH, sampling_repeat_last},
    {"logit_bias", BOTH, sampling_bias},
    {"response_format", BOTH, output_format_read_response},
    {"json_schema", BOTH, output_format_read_schema},
    {"structured_outputs", BOTH, output_format_read_structured},
    {"guided_json", BOTH, output_format_read_guided},
    {"guided_regex", BOTH, output_format_read_guided},
    {"guided_choice", BOTH, output_format_read_guided},
    {"guided_json_object", BOTH, output_format_read_guided},
    {"guided_grammar", BOTH, output_format_read_guided},
    {"structural_tag", BOTH, output_format_read_guided},
    {"guided_whitespace_pattern", BOTH, output_format_read_guided},
    {"guided_decoding_backend", BOTH, output_format_read_guided},
    {"chat_template_kwargs", CHAT, output_format_read_template},
    {"reasoning_effort", CHAT, output_format_read_effort},
    {"reasoning", CHAT, output_format_read_effort},
    {"reasoning_format", CHAT, output_format_read_thoughts},
    {"thinking", CHAT, read_thinking},
    {"ignore_eos", BOTH, read_unending},
    {"suffix", TEXT, field_suffix},
    {"suffix", CHAT, field_unused},
    {"parse_special", TO, read_specials},
    {"add_special", TO, field_unused},
    {"with_pieces", TO, field_unused},
    {"document_search", CHAT, passages_read_way},
    {"options", BOTH, NULL},  // Ollama's, as Hermes Agent sends them
    {"tools", CHAT, NULL},
    {"tool_choice", CHAT, NULL},
    {"parallel_tool_calls", CHAT, NULL},
    {"add_special_tokens", CHAT, field_unused},
    {"add_special_tokens", TEXT, read_true},
};

// Fields of chats and completions. The last ones are ignored: they aren't for the model, or only matter together with
// fields that are refused.
static const struct field_group groups[] = {
    {field_zero,
     {"top_a", "mirostat", "dynatemp_range", "dry_multiplier", "xtc_probability", "min_tokens", "min_keep", "n_probs",
      "priority", "prompt_logprobs", "t_max_predict_ms"}},
    {field_one, {"typical_p", "tfs_z", "length_penalty"}},
    {read_true, {"skip_special_tokens", "spaces_between_special_tokens", "add_generation_prompt"}},
    {field_unused,
     {"echo", "audio", "web_search_options", "grammar", "functions", "function_call", "use_beam_search",
      "stop_token_ids", "bad_words", "allowed_token_ids", "include_stop_str_in_output", "continue_final_message",
      "chat_template", "documents", "return_token_ids", "return_tokens_as_token_ids"}},
    {NULL,
     {"user",
      "api_key_name",
      "metadata",
      "store",
      "service_tier",
      "safety_identifier",
      "prompt_cache_key",
      "prompt_cache_retention",
      "prompt_cache_options",
      "moderation",
      "modalities",
      "verbosity",
      "prediction",
      "include_reasoning",
      "litellm_session_id",
      "request_id",
      "session_id",
      "cache_salt",
      "cache_prompt",
      "timings_per_token",
      "return_progress",
      "id_slot",
      "n_keep",
      "num_keep",
      "num_ctx",
      "num_batch",
      "num_gpu",
      "num_thread",
      "use_mmap",
      "use_mlock",
      "keep_alive",
      "mirostat_tau",
      "mirostat_eta",
      "dynatemp_exponent",
      "xtc_threshold",
      "dry_base",
      "dry_allowed_length",
      "dry_penalty_last_n",
      "dry_sequence_breakers"}},
};

static bool is_complete(const struct request *r, struct request_error *why)
{
    static const char *const needed[] = {"messages", "prompt", "content", "tokens"};
    const bool there = r->kind == REQUEST_CHAT ? r->message_count > 0 : r->prompt.data || r->tokens;
    if (!there)
        return request_refuse(why, 400, needed[r->kind], "missing_required_parameter", "'%s' is missing",
                              needed[r->kind]);
    if (r->kind == REQUEST_CHAT && r->top_logprobs && !r->logprobs)
        return request_refuse(why, 400, "top_logprobs", NULL, "'top_logprobs' needs 'logprobs': true");
    if (r->n * (r->prompts ? json_array_size(r->prompts) : 1) > REQUEST_CHOICES_MAX)
        return request_refuse(why, 400, "n", NULL, "too many choices: 'n' times the number of prompts is more than %d",
                              REQUEST_CHOICES_MAX);
    if (r->usage && !r->stream)
        return request_refuse(why, 400, "stream_options", NULL, "'stream_options' needs 'stream': true");
    return true;
}

bool openai_read(struct request *r, struct request_error *why)
{
    const struct field_table table = {fields, sizeof fields / sizeof *fields, groups, sizeof groups / sizeof *groups,
                                      false};
    const json_t *options = json_object_get(r->body, "options");
    const bool asks = (1u << r->kind & BOTH) && options && !json_is_null(options);
    // The request's own field has priority.
    return (!asks || ollama_options(r, "options", options, why)) && fields_read(r, "", r->body, &table, why) &&
           is_complete(r, why) && tools_read(r, why);
}
