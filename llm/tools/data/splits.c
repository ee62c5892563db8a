#include "llm/tools/data/splits.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>

static const char *const train_words[] = {"train", "training", NULL};
static const char *const test_words[] = {"test", "testing", "validation", "valid", "val", "dev", "eval", NULL};
static const char *const table_endings[] = {"csv", "tsv", "jsonl", "ndjson", "parquet", NULL};

static size_t measure_word(const char *text)
{
    size_t size = 0;
    while (isalpha((unsigned char)text[size]) || (unsigned char)text[size] >= 0x80) size++;
    return size;
}

static bool starts_with_any(const char *text, const char *const *words)
{
    const size_t size = measure_word(text);
    for (; *words; words++)
        if (size == strlen(*words) && strncasecmp(text, *words, size) == 0) return true;
    return false;
}

static bool has_any(const char *text, const char *const *words)
{
    while (*text && !starts_with_any(text, words)) {
        const size_t size = measure_word(text);
        text += size ? size : 1;
    }
    return *text;
}

enum split split_of_path(const char *path)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path, *ending = name + measure_word(name);
    if (has_any(path, train_words)) return SPLIT_TRAIN;
    const bool is_table = ending[0] == '.' && starts_with_any(ending + 1, table_endings);
    if (is_table && starts_with_any(name, test_words)) return SPLIT_TEST;
    return has_any(path, test_words) ? SPLIT_MAYBE_TEST : SPLIT_NONE;
}
