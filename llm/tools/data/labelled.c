#include "llm/tools/data/labelled.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/utf8.h"

enum {
    LABEL_BYTES = 40,
    LINES_MOST = 12 /* on average, of a question with its answer */,
    START = 20 /* lines before the first question, unless .. */,
    PAIRS_SURE = 3 /* .. so many follow */,
    NUMBER_BYTES = 12
};

static struct slice skip(struct slice text, const char *bytes)
{
    while (text.size > 0 && text.data[0] && strchr(bytes, text.data[0])) text = text_from(text, 1);
    return text;
}

static struct slice without_marks(struct slice line)
{
    line = skip(line, " \t*#>-_");
    const struct slice number = skip(line, "0123456789");
    return number.size < line.size && number.size > 0 && strchr(".)", number.data[0]) ? skip(number, ".) \t*_") : line;
}

static enum label find_plain_label(const struct labelled *l, struct slice line, struct slice *word, struct slice *text)
{
    line = without_marks(line);
    size_t at = 0;
    while (at < line.size && at < LABEL_BYTES && line.data[at] != ':' && line.data[at] != '.' && line.data[at] != 0xef)
        at++;
    const bool wide = at + 3 <= line.size && memcmp(line.data + at, "\uff1a", 3) == 0;
    if (at == line.size || at == LABEL_BYTES || (line.data[at] == 0xef && !wide)) return LABEL_NONE;
    *word = label_trimmed((struct slice){line.data, at});
    while (word->size > 0 && strchr(" \t*_0123456789", word->data[word->size - 1])) word->size--;
    *word = label_trimmed(*word);
    at += wide ? 3 : 1;
    *text = skip((struct slice){line.data + at, line.size - at}, " \t*_");
    bool good;
    const bool letter = word->size > 0 && utf8_step(*word, &good) == word->size && good && word->size < 3;
    const bool dot = line.data[at - 1] == '.';
    if (!letter) return dot ? LABEL_NONE : label_of(*word);
    // The items of a list in an answer have letters, too.
    if (dot && l->at && (l->letter_size == 0 || (l->letter[0] < 'a' && word->data[0] >= 'a' && word->data[0] <= 'z')))
        return LABEL_NONE;
    const enum label found = label_of(*word);  // one Chinese character is a word
    return found ? found : label_of_letter(*word, (struct slice){l->letter, l->letter_size});
}

// The line behind a list's label, such as "1.2", "b)" or a bullet; empty without one.
static struct slice behind_number(struct slice line)
{
    line = skip(line, " \t*#>-_");
    size_t size = 0;
    bool digits = false;
    for (; size < line.size && size < NUMBER_BYTES && !strchr(" \t:", line.data[size]); size++)
        digits |= line.data[size] >= '0' && line.data[size] <= '9';
    if (size == 0 || size == line.size || !strchr(" \t", line.data[size])) return (struct slice){0};
    const bool number = digits || strchr(".)", line.data[size - 1]) || (size == 3 && memcmp(line.data, "•", 3) == 0);
    return number ? (struct slice){line.data + size, line.size - size} : (struct slice){0};
}

// The label that begins the line; *text is what follows it.
static enum label find_label(const struct labelled *l, struct slice line, struct slice *word, struct slice *text)
{
    const struct slice rest = behind_number(line);
    const enum label label = rest.size > 0 ? find_plain_label(l, rest, word, text) : LABEL_NONE;
    if (label && memchr(rest.data, ':', (size_t)(text->data - rest.data))) return label;
    return find_plain_label(l, line, word, text);
}

static void set_letter(struct labelled *l, struct slice word)
{
    bool good;
    l->letter_size = utf8_step(word, &good) == word.size && word.size < sizeof l->letter ? word.size : 0;
    memcpy(l->letter, word.data, l->letter_size);
}

bool labelled_begins(struct slice head)
{
    struct labelled l = {0};
    size_t lines = 0, pairs = 0, asked = 0, questions = 0, preface = 0, longest = 0, since = 0;
    struct slice word, text;
    bool open = false;
    while (head.size > 0) {
        const struct slice line = text_next_line(&head);
        if (label_trimmed(line).size == 0) continue;
        const enum label label = find_label(&l, line, &word, &text);
        *(questions == 0 && label != LABEL_QUESTION ? &preface : &lines) += 1;
        if (label == LABEL_QUESTION) {
            if (questions == 0) set_letter(&l, word);
            if (lines - since > longest) longest = lines - since;
            since = lines;
            questions++;
            text = label_trimmed(text);
            asked += memchr(text.data, '?', text.size) != NULL;
        }
        pairs += label == LABEL_ANSWER && open;
        if (label) open = label == LABEL_QUESTION;
        if (label && questions > 0) l.at = label;
    }
    if (pairs < PAIRS_SURE && preface > START) return false;
    lines = pairs < PAIRS_SURE ? lines + preface : lines - longest;
    // Letters may be names of people who talk, too: then few of their lines are questions.
    return pairs > 0 && (pairs > 1 || lines <= LINES_MOST) && lines <= LINES_MOST * pairs &&
           3 * pairs >= 2 * questions && (l.letter_size == 0 || 2 * asked >= questions);
}

// What stands before the first question, such as a title, is a text of its own.
static void write_before(struct labelled *l, struct talks *talks)
{
    const struct slice text = label_trimmed(text_buffer_from(&l->before, 0));
    if (skip(text, "-= \n").size > 0) talks_text(talks, text);
    l->before.size = 0;
}

static void write_pair(struct labelled *l, struct talks *talks)
{
    const struct slice question = label_trimmed(text_buffer_from(&l->question, 0)),
                       answer = label_trimmed(text_buffer_from(&l->answer, 0));
    if (question.size > 0 && answer.size > 0) {
        talks_say(talks, text_slice("user"), question);
        talks_say(talks, text_slice("assistant"), answer);
        talks_end(talks);
    } else if (question.size > 0 || answer.size > 0) {
        if (l->broken++ == 0) l->broken_line = l->began;
    }
    l->question.size = l->answer.size = 0;
}

// ---- headings ----

void labelled_headings_add(struct labelled_headings *h, uint64_t line, unsigned rank)
{
    if ((h->count & (h->count - 1)) == 0) {
        h->all = realloc(h->all, (2 * h->count + 1) * sizeof *h->all);
        check(h->all);
    }
    h->all[h->count++] = (struct labelled_heading){(uint32_t)line, rank};
}

// Of the current line, by the document or by Markdown's "## "; 0: it is no heading.
static unsigned rank_of(struct labelled *l, struct slice line)
{
    const struct labelled_headings *h = &l->headings;
    while (l->headings_passed < h->count && h->all[l->headings_passed].line < l->line) l->headings_passed++;
    if (l->headings_passed < h->count && h->all[l->headings_passed].line == l->line)
        return h->all[l->headings_passed].rank;
    const struct slice code = skip(line, " \t"), text = skip(line, "#");
    l->code ^= code.size >= 3 && (memcmp(code.data, "```", 3) == 0 || memcmp(code.data, "~~~", 3) == 0) &&
               !memchr(code.data + 3, '`', code.size - 3);
    const size_t marks = line.size - text.size;
    if (l->code || h->count > 0 || text.size < 2 || text.data[0] != ' ') return 0;
    return marks == 1 && text.data[1] >= 'a' && text.data[1] <= 'z' ? 0
                                                                    : (unsigned)marks;  // "# apt update" is a command
}

// A rule, "---" or "===", ends an answer. Directly below a line that stands alone it makes that line a heading. Returns
// where the answer ends; its size if it doesn't.
static size_t end_by_rule(const struct labelled *l, struct slice line)
{
    const struct slice answer = text_buffer_from(&l->answer, 0);
    line = label_trimmed(line);
    if (l->code || line.size < 3 || (skip(line, "-").size > 0 && skip(line, "=").size > 0)) return answer.size;
    const uint8_t *end = memrchr(answer.data, '\n', answer.size);
    const size_t at = end ? (size_t)(end - answer.data) : 0;
    return at > 0 && (at + 1 == answer.size || end[-1] == '\n') ? at : answer.size;
}

// Ends the answer if the line begins a new section, which is a text up to its first question.
static void end_at_heading(struct labelled *l, struct slice line, unsigned rank, struct talks *talks)
{
    if (l->at != LABEL_ANSWER || l->answer.size == 0) return;
    const size_t end = end_by_rule(l, line);
    if (end == l->answer.size && (rank == 0 || (l->rank > 0 && rank > l->rank))) return;
    text_buffer_add(&l->before, label_trimmed(text_buffer_from(&l->answer, end)));
    l->answer.size = end;
    write_pair(l, talks);
    l->at = LABEL_NONE;
}

// ---- lines ----

void labelled_line(struct labelled *l, struct slice line, struct talks *talks)
{
    struct slice word, text = line;
    if (line.size > 0 && line.data[line.size - 1] == '\r') text.size = line.size -= 1;
    const enum label label = find_label(l, line, &word, &text);
    l->line++;
    if (line.size == 1 && line.data[0] == '\f') {
        write_pair(l, talks);
        l->at = LABEL_NONE;
        return;
    }
    const unsigned rank = rank_of(l, line);
    if (!label) end_at_heading(l, line, rank, talks);
    if (label == LABEL_QUESTION) {
        if (!l->at) set_letter(l, word);
        l->rank = rank;
        l->code = false;
        write_before(l, talks);
        write_pair(l, talks);
        l->began = l->line;
    }
    const bool used = label && (l->at || label == LABEL_QUESTION);
    if (used) l->at = label;
    struct text_buffer *part = l->at == LABEL_QUESTION ? &l->question : l->at == LABEL_ANSWER ? &l->answer : &l->before;
    text_buffer_add_line(part, used ? text : line);
}

void labelled_end(struct labelled *l, struct talks *talks)
{
    write_before(l, talks);
    write_pair(l, talks);
}

void labelled_close(struct labelled *l)
{
    text_buffer_free(&l->before);
    text_buffer_free(&l->question);
    text_buffer_free(&l->answer);
    free(l->headings.all);
}
