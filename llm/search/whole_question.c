#include "llm/search/whole_question.h"

#include <stdlib.h>
#include <string.h>

#include "core/utf8.h"
#include "llm/search/table_question.h"

enum { TABLES_LISTED = 10 };

static const char summaries[] = "summarise|summarize|summary|tl;dr|tldr|overview|gist|main points|key points|"
                                "zusammenfassung|zusammenfassen|überblick|worum geht|worum geht's|wovon handelt|"
                                "résume|résumer|résumez|résumé|résume-moi|de quoi parle|de quoi s'agit-il";
static const char manners[] = "brief|briefly|short|shortly|few|words|sentence|sentences|paragraph|bullet|points|one|"
                              "two|three|five|1|2|3|5|write|make|them|everything|content|contents|"
                              "kurz|kurze|drei|sätzen|inhalt|schreibe|brièvement|bref|trois|phrases|fais|contenu";
static const char pointers[] = "this|these|dieses|diesen|diese|diesem|ce|cet|cette|ces";
static const char wholes[] = "it|this|these|document|documents|file|files|text|pdf";

// The passages of one file.
struct whole_file {
    const char *name;
    const struct passage *passages;
    size_t count, rows, bytes;
};

// Returns their number; 0: no memory, or no text.
static size_t list_files(const struct passages *p, const char *const *names, struct whole_file **files)
{
    size_t count = 0;
    *files = p->count ? calloc(p->items[p->count - 1].source + 1, sizeof **files) : NULL;
    for (uint32_t i = 0; *files && i < p->count; i++) {
        const struct passage *item = &p->items[i];
        if (!i || item->source != item[-1].source)
            (*files)[count++] = (struct whole_file){.name = names[item->source], .passages = item};
        struct whole_file *file = &(*files)[count - 1];
        file->count++;
        file->rows += item->cells;
        file->bytes += item->question.size + item->text.size;
    }
    return count;
}

// Writes a piece of a document as a line, behind the empty line and the tabs that stand before it there. `last`: the
// piece before.
static void write_line(struct slice text, bool with_tabs, struct slice *last, FILE *out)
{
    unsigned ends = 0, tabs = 0;
    if (!text.size || text.data == last->data) return;
    for (const uint8_t *at = last->size ? last->data + last->size : text.data; at < text.data; at++) {
        ends += *at == '\n';
        tabs = *at == '\t' ? tabs + 1 : 0;
    }
    if (ends > 1) fputc('\n', out);
    for (; tabs && with_tabs; tabs--) fputc('\t', out);
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t c = text.data[i];
        fputc_unlocked(c == '\f' || (c == '\t' && !with_tabs) ? ' ' : c, out);
    }
    fputc('\n', out);
    *last = text;
}

// Writes a file's text, and returns the number of its questions with an answer. These are no rows, so they lose their
// tabs.
static size_t write_plain(const struct whole_file *file, const char *between_documents, FILE *out)
{
    struct passage before = {0};
    struct slice last = {0};
    size_t answers = 0;
    for (const struct passage *p = file->passages; p < file->passages + file->count; before = *p++) {
        if (last.size && p->row != before.row) {
            fputs(between_documents, out);
            last = (struct slice){0};
        }
        // The names of columns may stand above or below a heading.
        const bool names = p->columns.size && p->columns.data != before.columns.data;
        const bool heading = p->heading.size && p->heading.data != before.heading.data;
        const bool names_first = names && (!heading || p->columns.data < p->heading.data);
        if (names_first) write_line(p->columns, true, &last, out);
        if (heading) write_line(p->heading, true, &last, out);
        if (names && !names_first) write_line(p->columns, true, &last, out);
        if (p->question.size && p->question.data != before.question.data) {
            write_line(p->question, false, &last, out);
            answers++;
        }
        write_line(p->text, !p->question.size, &last, out);
    }
    return answers;
}

// ---- summaries ----

// "Sum it up", "Fasse das zusammen", "What is this about?"
static bool tick_pair(struct wording *w, const char *first, const char *second)
{
    if (!wording_find_any(w, first).size || !wording_find_any(w, second).size) return false;
    return wording_tick_all(w, first) && wording_tick_all(w, second);
}

static bool is_named(const struct wording *w, const struct whole_file *file)
{
    struct wording copy = *w;
    return wording_tick_file(&copy, file->name);
}

// "Summarise the rules on water" is a question for the search. `w` loses the wish, and keeps the names of files.
static bool wishes_summary(struct wording *w, const struct whole_file *files, size_t count, bool *names_files)
{
    const bool wishes = wording_tick_all(w, summaries) || tick_pair(w, "fasse|fass|fassen sie", "zusammen") ||
                        wording_tick_all(w, "sum it up|sum this up");
    if (!wishes && !tick_pair(w, "what is|what's|what are", "about")) return false;
    struct wording rest = *w;
    *names_files = false;
    for (size_t i = 0; i < count; i++) *names_files |= is_named(w, &files[i]);
    for (size_t i = 0; i < count; i++) wording_tick_file(&rest, files[i].name);
    if (!wishes && !*names_files && !wording_find_any(w, wholes).size) return false;
    const struct wording_span pointer = wording_find_any(&rest, pointers);
    const struct wording_span noun = wording_rest(&rest, pointer.at + pointer.size);  // "this contract"
    if (pointer.size && noun.at == pointer.at + pointer.size + 1) wording_tick(&rest, noun);
    wording_tick_all(&rest, manners);
    wording_tick_fillers(&rest);
    return !wording_rest(&rest, 0).size;
}

static void summarise(const struct wording *named, const struct whole_file *files, size_t count, struct whole_answer *a,
                      FILE *out)
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++) size += !named || is_named(named, &files[i]) ? files[i].bytes : 0;
    a->kind = size > WHOLE_SUMMARY_MAX ? WHOLE_REFUSED : WHOLE_SUMMARY;
    if (a->kind == WHOLE_REFUSED)
        fprintf(out, "No summary: these are %.1f MB of text, and the limit is 1 MB. Name a shorter file.",
                (double)size / 1e6);
    for (size_t i = 0; i < count && a->kind == WHOLE_SUMMARY; i++) {
        if (named && !is_named(named, &files[i])) continue;
        fprintf(out, "%s%s:\n", ftell(out) ? "\n" : "", files[i].name);
        write_plain(&files[i], "\n", out);
    }
}

size_t whole_question_part(struct slice text, size_t most)
{
    if (text.size <= most) return text.size;
    const size_t parts = (text.size + most - 1) / most, even = text.size / parts + most / 8;
    const size_t end = even < most ? even : most;
    for (const char *mark = "\n. "; *mark; mark++)
        for (size_t i = end; i > end - end / 4; i--)
            if (text.data[i - 1] == *mark && (*mark != '.' || text.data[i] == ' ')) return i;
    return utf8_whole((struct slice){text.data, end});
}

// ---- tables ----

// Each table that can answer does so; otherwise the first of the best reasons counts.
struct outcomes {
    FILE *out;
    size_t computed, declined;
    char *reason;  // NULL: none yet
    enum table_outcome best;
};

static bool ask_table(const struct table_question *q, const struct text_table *t, struct outcomes *o)
{
    char *text = NULL;
    size_t size;
    FILE *own = open_memstream(&text, &size);
    if (!own) return false;
    const enum table_outcome outcome = table_question_answer(q, t, own);
    const bool good = fclose(own) == 0;
    if (good && outcome == TABLE_COMPUTED && o->computed++ < TABLES_LISTED)
        fprintf(o->out, "%s%s", o->computed > 1 ? "\n" : "", text);
    o->declined += outcome == TABLE_DECLINED;
    if (good && outcome != TABLE_COMPUTED && (!o->reason || outcome > o->best)) {
        free(o->reason);
        o->reason = text;
        o->best = outcome;
        return true;
    }
    free(text);
    return good;
}

// Of a table of questions and answers, only the rows can be counted.
static bool counts_answers(const struct table_question *q, const char *file)
{
    struct wording w = q->words;
    const bool named = wording_tick_all(&w, "questions|answers|fragen|antworten|réponses") || q->names_rows;
    wording_tick_file(&w, file);
    wording_tick_fillers(&w);
    return named && !q->sums && !wording_rest(&w, 0).size;
}

static bool ask_file(const struct table_question *q, const struct whole_file *file, struct outcomes *o)
{
    char *text = NULL;
    size_t size;
    FILE *plain = open_memstream(&text, &size);
    if (!plain) return false;
    const size_t answers = write_plain(file, "\f\n", plain);
    bool good = fclose(plain) == 0;
    struct slice rest = {(const uint8_t *)text, size};
    for (struct text_table t = {.file = file->name}; good && text_table_next(&rest, &t);) good = ask_table(q, &t, o);
    if (answers && counts_answers(q, file->name) && o->computed++ < TABLES_LISTED)
        fprintf(o->out, "%s%s has %zu question%s with an answer.", o->computed > 1 ? "\n" : "", file->name, answers,
                answers == 1 ? "" : "s");
    free(text);
    return good;
}

static bool compute(const struct table_question *q, const struct whole_file *files, size_t count,
                    struct whole_answer *a, FILE *out)
{
    struct outcomes o = {.out = out};
    size_t size = 0, passages = 0, rows = 0;
    bool good = true;
    for (size_t i = 0; i < count; i++) {
        size += files[i].bytes;
        passages += files[i].count;
        rows += files[i].rows;
    }
    for (size_t i = 0; i < count && good && size <= WHOLE_TABLES_MAX; i++) good = ask_file(q, &files[i], &o);
    const char *reason = size > WHOLE_TABLES_MAX ? "the documents have more than 8 MB of text"
                         : o.reason              ? o.reason
                         : q->names_rows         ? "the documents have no table with named columns"
                                                 : NULL;
    if (o.computed > TABLES_LISTED) fprintf(out, "\n%zu more tables fit: name a file.", o.computed - TABLES_LISTED);
    if (o.computed && o.declined)
        fprintf(out, "\nLeft out: %zu other table%s; %s.", o.declined, o.declined == 1 ? "" : "s", reason);
    if (!o.computed && reason) fprintf(out, "Nothing was counted or added up: %s.", reason);
    if (reason && 2 * rows > passages) a->kind = WHOLE_UNNAMED;
    if (o.declined || q->names_rows) a->kind = WHOLE_DECLINED;
    if (o.computed) a->kind = WHOLE_COMPUTED;
    free(o.reason);
    return good;
}

bool whole_question_answer(const char *question, const struct passages *p, const char *const *names,
                           struct whole_answer *out)
{
    struct whole_file *files;
    struct wording w;
    struct table_question q;
    bool names_files, good = true;
    *out = (struct whole_answer){0};
    if (!wording_read(&w, (struct slice){(const uint8_t *)question, strlen(question)}, true)) return true;
    const size_t count = list_files(p, names, &files);
    FILE *text = count ? open_memstream(&out->text, &out->size) : NULL;
    if (!text) {
        free(files);
        return !p->count;
    }
    if (wishes_summary(&w, files, count, &names_files))
        summarise(names_files ? &w : NULL, files, count, out, text);
    else if (table_question_read(&q, question))
        good = compute(&q, files, count, out, text);
    good &= fclose(text) == 0;
    free(files);
    if (good && out->kind) return true;
    free(out->text);
    *out = (struct whole_answer){0};
    return good;
}
