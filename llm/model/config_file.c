// Model files: `key = value` lines that people write (config_parse).
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "llm/model/config_fields.h"

enum { LINE_MAX_SIZE = CONFIG_LINE_SIZE - 1 };

static const char usual_tokenizer[] = "hf:HuggingFaceTB/SmolLM2-135M";

static void trim(char **text)
{
    while (**text == ' ' || **text == '\t') (*text)++;
    size_t size = strlen(*text);
    while (size > 0 && strchr(" \t\r", (*text)[size - 1])) (*text)[--size] = 0;
}

static enum core_err parse_value(const struct field *f, char *value, void *base, int line, char *why)
{
    char *end = value;
    if (f->kind == FIELD_FLAG) {
        bool yes = strcmp(value, "yes") == 0;
        if (!yes && strcmp(value, "no") != 0) return config_refuse(why, "line %d: %s must be yes or no", line, f->name);
        field_set(base, f, yes);
        return CORE_ERR_OK;
    }
    double number = strtod(value, &end);
    if (end == value || *end || !isfinite(number))
        return config_refuse(why, "line %d: %s needs a number, not '%.40s'", line, f->name, value);
    if (number < f->low || number > f->high || (f->kind == FIELD_COUNT && number != floor(number)))
        return config_refuse(why, "line %d: %s is %.40s; it must be %s from %.9g to %.9g", line, f->name, value,
                             f->kind == FIELD_COUNT ? "a whole number" : "a number", f->low, f->high);
    field_set(base, f, number);
    return CORE_ERR_OK;
}

// Model files have the fields of models of bytes, and grouped keys.
static const struct field *find_field(const char *name, size_t length)
{
    const bool is_grouping = length == strlen("kv_heads") && memcmp(name, "kv_heads", length) == 0;
    const struct fields fields = fields_of_model(!is_grouping);
    for (const struct field *f = fields.first; f < fields.first + fields.count; f++)
        if (strlen(f->name) == length && memcmp(f->name, name, length) == 0) return f;
    return NULL;
}

static enum core_err parse_line(char *text, int line, bool first, struct model_config *config, char *tokenizer,
                                char *why)
{
    char *equals = strchr(text, '=');
    if (!equals) return config_refuse(why, "line %d: expected 'key = value'", line);
    *equals = 0;
    char *key = text, *value = equals + 1;
    trim(&key);
    trim(&value);
    if (strcmp(key, "preset") == 0) {
        const struct model_config *preset = config_preset(value);
        if (!first) return config_refuse(why, "line %d: preset must come before every other key", line);
        if (!preset)
            return config_refuse(why, "line %d: unknown preset '%.40s'; expected small, baby, 135m, 360m or 1b", line,
                                 value);
        *config = *preset;
        if (preset->family != FAMILY_BYTES) memcpy(tokenizer, usual_tokenizer, sizeof usual_tokenizer);
        return CORE_ERR_OK;
    }
    if (strcmp(key, "tokenizer") == 0) {
        (void)snprintf(tokenizer, CONFIG_LINE_SIZE, "%s", value);
        return *value ? CORE_ERR_OK : config_refuse(why, "line %d: tokenizer needs a file or hf:OWNER/NAME", line);
    }
    if (strcmp(key, "name") == 0) {
        if (strlen(value) >= CONFIG_NAME_SIZE)
            return config_refuse(why, "line %d: name is longer than %d letters", line, CONFIG_NAME_SIZE - 1);
        memset(config->name, 0, sizeof config->name);
        memcpy(config->name, value, strlen(value));
        return CORE_ERR_OK;
    }
    const struct field *f = find_field(key, strlen(key));
    return f ? parse_value(f, value, config, line, why) : config_refuse(why, "line %d: unknown key '%.40s'", line, key);
}

// Does a comment begin like a line that would count? Then it was hardly meant as one.
static bool sets_something(const char *comment)
{
    comment += strspn(comment, " \t");
    size_t length = strspn(comment, "abcdefghijklmnopqrstuvwxyz_");
    if (comment[length + strspn(comment + length, " \t")] != '=') return false;
    return find_field(comment, length) || (length == strlen("tokenizer") && !memcmp(comment, "tokenizer", length));
}

static enum core_err settle_tokens(struct model_config *c, bool has_tokenizer, char *why)
{
    if (!has_tokenizer) return c->kv_heads ? config_refuse(why, "kv_heads needs a tokenizer") : CORE_ERR_OK;
    if (c->width % c->heads) return config_refuse(why, "width %u is not a multiple of heads (%u)", c->width, c->heads);
    c->family = FAMILY_LLAMA;
    c->head_width = c->width / c->heads;
    if (!c->kv_heads) c->kv_heads = c->heads;
    return CORE_ERR_OK;
}

enum core_err config_parse(const char *text, size_t size, struct model_config *config, char tokenizer[CONFIG_LINE_SIZE],
                           char *why)
{
    tokenizer[0] = 0;
    *config = *config_preset("small");
    memset(config->name, 0, sizeof config->name);
    memcpy(config->name, "custom", 6);
    bool first = true;
    int line = 0;
    const char line_end = size && memchr(text, '\n', size) ? '\n' : '\r';  // as on old Macs
    for (size_t at = text_mark(text, size); at < size;) {
        const char *newline = memchr(text + at, line_end, size - at);
        size_t length = newline ? (size_t)(newline - (text + at)) : size - at;
        line++;
        char copy[LINE_MAX_SIZE + 1];
        if (length > LINE_MAX_SIZE) return config_refuse(why, "line %d: longer than %d bytes", line, LINE_MAX_SIZE);
        memcpy(copy, text + at, length);
        copy[length] = 0;
        at += length + 1;
        if (strlen(copy) != length) return config_refuse(why, "line %d: a zero byte; this isn't a text file", line);
        char *start = copy, *comment = copy + strcspn(copy, "#;");
        if (*comment == ';' && sets_something(comment + 1))
            return config_refuse(why, "line %d: '%.40s' follows a ';', which begins a comment; move it to its own line",
                                 line, comment + 1 + strspn(comment + 1, " \t"));
        *comment = 0;
        trim(&start);
        if (*start == 0 || *start == '[') continue;
        enum core_err err = parse_line(start, line, first, config, tokenizer, why);
        if (err) return err;
        first = false;
    }
    if (first) return config_refuse(why, "the model file sets nothing; it needs lines like 'layers = 4'");
    const enum core_err err = settle_tokens(config, tokenizer[0], why);
    return err ? err : config_check(config, why);
}
