// The host's half of a kernel's printf: it formats the records of hip/user/device/operations.inc, ordered by block and
// thread. A kernel may have overwritten them, so each is checked.
#include "arrays/host.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/device/operations.inc"

enum { WORDS = MYCEL_PRINTED_BYTES / 8, VALUES_MAX = 32, WIDTH_MAX = 4096 };

struct record {
    const uint64_t *values;
    uint32_t count, taken;
    uint64_t strings;
    const char *text, *end;  // the next one
};

static const char *take_text(struct record *r)
{
    const char *text = r->text, *nul = text < r->end ? memchr(text, 0, (size_t)(r->end - text)) : NULL;
    if (nul) r->text += (nul - text) / 8 * 8 + 8;
    return nul ? text : "";
}

// A value that is missing is 0.
static uint64_t take_value(struct record *r, const char **text)
{
    const bool exists = r->taken < r->count;
    *text = exists && r->strings >> r->taken & 1 ? take_text(r) : "(?)";
    return exists ? r->values[r->taken++] : 0;
}

// A width or a precision.
static int take_size(struct record *r, const char **at)
{
    const char *text;
    char *end;
    long size = strtol(*at, &end, 10);
    if (**at == '*') size = (int)take_value(r, &text), end++;
    *at = end;
    return (int)(size > WIDTH_MAX ? WIDTH_MAX : size < -WIDTH_MAX ? -WIDTH_MAX : size);
}

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"  // it is made of checked parts
// `at`: behind the %. Returns the place behind the conversion.
static const char *print_conversion(struct record *r, const char *at)
{
    char form[24];
    const char *flags = at, *text;
    const int flag_count = (int)strspn(at, "-+ #0");
    at += flag_count;
    const int width = take_size(r, &at), precision = *at == '.' ? (at++, take_size(r, &at)) : -1;
    const size_t length = strspn(at, "hlLjzt");
    const int unused = !length ? 32 : *at != 'h' ? 0 : length == 1 ? 48 : 56;
    const char letter = at[length];
    if (!letter || !strchr("diouxXcspfFeEgGaA", letter)) return putchar('%'), at + length + (letter == '%');
    const uint64_t bits = take_value(r, &text);
    double real;
    memcpy(&real, &bits, sizeof real);
    snprintf(form, sizeof form, "%%%.*s*.*%s%c", flag_count < 8 ? flag_count : 8, flags,
             strchr("diouxX", letter) ? "ll" : "", letter);
    if (strchr("di", letter))
        printf(form, width, precision, (long long)(bits << unused) >> unused);
    else if (strchr("ouxX", letter))
        printf(form, width, precision, (unsigned long long)(bits << unused >> unused));
    else if (letter == 'c')
        printf(form, width, -1, (int)bits);
    else if (letter == 's')
        printf(form, width, precision, bits ? text : "(null)");
    else if (letter == 'p')
        printf(form, width, -1, (void *)(uintptr_t)bits);
    else
        printf(form, width, precision, real != real ? __builtin_nan("") : real);  // a NaN's sign depends on the device
    return at + length + 1;
}
#pragma GCC diagnostic pop

static void print_record(const uint64_t *words)
{
    struct record r = {.values = words + MYCEL_PRINTED_HEAD, .count = (uint32_t)words[0], .strings = words[2]};
    r.text = (const char *)(r.values + r.count);
    r.end = (const char *)(words + (words[0] >> 32));
    for (const char *at = take_text(&r); *at;) {
        if (*at == '%')
            at = print_conversion(&r, at + 1);
        else
            putchar(*at++);
    }
}

// One thread's records lie in the order in which it has printed them.
static int by_thread(const void *a, const void *b)
{
    const uint64_t *x = *(const uint64_t *const *)a, *y = *(const uint64_t *const *)b;
    return x[1] != y[1] ? (x[1] > y[1]) - (x[1] < y[1]) : (x > y) - (x < y);
}

static void print_records(const uint64_t *words, size_t size, const uint64_t **records)
{
    size_t count = 0;
    for (size_t at = 0; at < size; at += words[at] >> 32) {
        const uint64_t length = words[at] >> 32, values = (uint32_t)words[at];
        if (values > VALUES_MAX || length <= MYCEL_PRINTED_HEAD + values || length > size - at) break;
        records[count++] = words + at;
    }
    qsort(records, count, sizeof *records, by_thread);
    for (size_t i = 0; i < count; i++) print_record(records[i]);
}

int host_print(struct mycel_array *buffer)
{
    uint64_t asked = 0;
    int error = host_check(mycel_array_read(buffer, 0, &asked, sizeof asked));
    if (error || !asked) return error;
    const size_t size = asked < WORDS ? asked : WORDS - 1;
    uint64_t *words = malloc(size * sizeof *words);
    const uint64_t **records = malloc(size * sizeof *records);
    error = words && records ? host_check(mycel_array_read(buffer, sizeof asked, words, size * sizeof *words))
                             : host_refuse(MYCEL_HOST_FAULT, "out of memory");
    if (!error) print_records(words, size, records);
    if (!error) error = host_check(mycel_array_fill(buffer, 0, 0, (size + 1) * sizeof *words));
    if (!error && asked >= WORDS)
        (void)host_refuse(MYCEL_HOST_OK, "a launch has printed more than 8 MiB: the rest is lost");
    free(words);
    free(records);
    return error;
}
