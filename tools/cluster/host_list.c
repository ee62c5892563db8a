#include "tools/cluster/host_list.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DIGITS_MOST = 9, NAMES_TRIED_MOST = 16 * HOST_LIST_MAX };

struct expansion {
    struct host_list *list;
    char name[HOST_LIST_NAME];
    const char *end;    // of the pattern
    const char *wrong;  // the mistake; NULL: none
    size_t tried;
};

bool host_list_has(const struct host_list *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->names[i], name) == 0) return true;
    return false;
}

static void add_name(struct expansion *x, size_t size)
{
    x->name[size] = '\0';
    const bool known = host_list_has(x->list, x->name);
    if (!size || x->name[0] == '-' || x->name[size - 1] == '@')
        x->wrong = "expected HOST or USER@HOST";
    else if (++x->tried > NAMES_TRIED_MOST || (!known && x->list->count == HOST_LIST_MAX))
        x->wrong = "more than 1024 hosts";
    else if (!known)
        memcpy(x->list->names[x->list->count++], x->name, size + 1);
}

// Returns the number of digits; 0: none, or too many.
static int read_number(const char **at, unsigned long *number)
{
    const size_t digits = strspn(*at, "0123456789");
    *number = strtoul(*at, NULL, 10);
    *at += digits;
    return digits <= DIGITS_MOST ? (int)digits : 0;
}

// Appends the pattern from `at` to the first `size` bytes of the name.
static void expand(struct expansion *x, const char *at, size_t size)
{
    for (; at < x->end && *at != '[' && size + DIGITS_MOST + 1 < HOST_LIST_NAME; at++) {
        if (!isalnum((unsigned char)*at) && !strchr("-_.@:%", *at)) x->wrong = "expected HOST or USER@HOST";
        x->name[size++] = *at;
    }
    if (size + DIGITS_MOST + 1 >= HOST_LIST_NAME) x->wrong = "the name is too long";
    if (!x->wrong && at == x->end) add_name(x, size);
    if (x->wrong || at == x->end) return;
    const char *close = memchr(at, ']', (size_t)(x->end - at));
    do {
        unsigned long first, last;
        at++;
        const int width = read_number(&at, &first);
        const bool is_range = *at == '-';
        at += is_range;
        last = first;
        if (!close || !width || (is_range && !read_number(&at, &last)) || last < first || (*at != ',' && at != close))
            x->wrong = "expected numbers in the brackets, such as n[1-12,15]";
        for (unsigned long n = first; n <= last && !x->wrong; n++)
            expand(x, close + 1, size + (size_t)snprintf(x->name + size, DIGITS_MOST + 1, "%0*lu", width, n));
    } while (!x->wrong && at != close);
}

enum core_err host_list_add(struct host_list *list, const char *word, char error[ARGS_ERROR_SIZE])
{
    struct expansion x = {.list = list};
    for (const char *at = word; !x.wrong; at = x.end + 1) {
        bool inside = false;
        for (x.end = at; *x.end && (inside || *x.end != ','); x.end++)
            inside = *x.end == '[' || (inside && *x.end != ']');
        expand(&x, at, 0);
        if (!*x.end) break;
    }
    return x.wrong ? args_refuse(error, "invalid host '%.100s': %s", word, x.wrong) : CORE_ERR_OK;
}

static const char gaps[] = " \t\r";

// Does `rest` begin with a host's attribute: Open MPI's `slots=4` or `slots = 4`, or Grid Engine's number of slots?
static bool begins_with_attribute(const char *rest)
{
    const size_t size = strcspn(rest, gaps);
    return memchr(rest, '=', size) || rest[size + strspn(rest + size, gaps)] == '=' ||
           strspn(rest, "0123456789") == size;
}

static bool is_numeric_address(const char *word)
{
    uint8_t bytes[16];
    return inet_pton(AF_INET, word, bytes) == 1 || inet_pton(AF_INET6, word, bytes) == 1;
}

// MPICH writes a host's number of slots behind a colon: `n1:4`.
static char *cut_slots(char *word)
{
    char *colon = strchr(word, ':');
    const bool has_slots = colon && colon[1] && !colon[1 + strspn(colon + 1, "0123456789")];
    if (has_slots) *colon = '\0';
    return word;
}

static enum core_err add_line(struct host_list *list, char *line, char error[ARGS_ERROR_SIZE])
{
    const char *first = NULL;
    enum core_err err = CORE_ERR_OK;
    line[strcspn(line, "#")] = '\0';
    while (!err && line && *(line += strspn(line, gaps))) {
        if (first && begins_with_attribute(line)) break;
        const char *word = cut_slots(strsep(&line, gaps));
        if (!first) first = word;
        const bool names_the_address = is_numeric_address(first) && !is_numeric_address(word);  // as in /etc/hosts
        if (!names_the_address) err = host_list_add(list, word, error);
    }
    return err;
}

enum core_err host_list_add_lines(struct host_list *list, char *text, char error[ARGS_ERROR_SIZE])
{
    enum core_err err = CORE_ERR_OK;
    for (char *line; !err && (line = strsep(&text, "\n")) != NULL;) err = add_line(list, line, error);
    return err;
}
