#include "llm/tools/hub/name.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "llm/model/config.h"

static const char scheme[] = "hf:";

bool hub_name_is(const char *word)
{
    return strncmp(word, scheme, strlen(scheme)) == 0;
}

static bool is_part(const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (!isalnum((unsigned char)text[i]) && !strchr("-_.", text[i])) return false;
    return size > 0 && text[0] != '.' && text[0] != '-';
}

bool hub_name_read(const char *word, struct hub_name *out)
{
    *out = (struct hub_name){0};
    if (!hub_name_is(word)) return false;
    const char *repo = word + strlen(scheme), *type = strchr(repo, ':');
    const size_t size = type ? (size_t)(type - repo) : strlen(repo);
    const char *slash = memchr(repo, '/', size);
    const size_t owner = slash ? (size_t)(slash - repo) : 0;
    if (size >= sizeof out->repo || (slash && !is_part(repo, owner))) return false;
    if (!is_part(slash ? slash + 1 : repo, slash ? size - owner - 1 : size)) return false;
    memcpy(out->repo, repo, size);
    if (!type) return true;
    if (!is_part(type + 1, strlen(type + 1)) || strlen(type + 1) >= sizeof out->type) return false;
    for (size_t i = 0; type[i + 1]; i++) out->type[i] = (char)toupper((unsigned char)type[i + 1]);
    return true;
}

enum { CUT = 28 };  // letters of a name that is too long, so that a number has room behind it

void hub_name_short(const char *repo, char out[HUB_SHORT_SIZE])
{
    const char *slash = strrchr(repo, '/');
    snprintf(out, HUB_SHORT_SIZE, "%s", slash ? slash + 1 : repo);
    for (char *c = out; *c; c++) *c = (char)tolower((unsigned char)*c);
    const size_t size = strlen(out);
    if (size > 5 && strcmp(out + size - 5, "-gguf") == 0) out[size - 5] = 0;
    if (strlen(out) < CONFIG_NAME_SIZE) return;
    out[CUT + 1] = 0;
    char *end = strrchr(out, '-');  // between two words, where there are some
    out[end > out ? end - out : CUT] = 0;
}
