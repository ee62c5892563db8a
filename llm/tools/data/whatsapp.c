//   31.12.23, 21:41 - Anna: text             Android, with the date and the time of day as the phone shows them
//   [31/12/2023, 9:41:07 PM] Anna: text      iOS
//   12/31/23, 9:41 PM - Anna added Ben       a notice, not a message
//
// A left-to-right mark before the text means that WhatsApp wrote it, in any language: a picture, a call.
#include "llm/tools/data/whatsapp.h"

#include <string.h>

enum { GAP = 24 /* bytes between date and time, and behind it */, LEAST = 2 /* messages that make a chat */ };

static const char mark[] = "\xe2\x80\x8e";

// Bytes of a mark that isn't seen: of direction, of the file's order of bytes.
static size_t unseen(struct slice text)
{
    if (text.size < 3) return 0;
    const uint8_t *t = text.data;
    const bool turns = t[0] == 0xe2 && t[1] == 0x80 && (t[2] == 0x8e || t[2] == 0x8f || (t[2] >= 0xaa && t[2] <= 0xae));
    const bool isolates = t[0] == 0xe2 && t[1] == 0x81 && t[2] >= 0xa6 && t[2] <= 0xa9;
    return turns || isolates || text_begins(text, "\xef\xbb\xbf") ? 3 : 0;
}

// Bytes of a digit, also of an Arabic or Persian one.
static size_t digit(struct slice text)
{
    if (text.size > 0 && text.data[0] >= '0' && text.data[0] <= '9') return 1;
    if (text.size < 2) return 0;
    const uint8_t *t = text.data;
    return (t[0] == 0xd9 && t[1] >= 0xa0 && t[1] <= 0xa9) || (t[0] == 0xdb && t[1] >= 0xb0 && t[1] <= 0xb9) ? 2 : 0;
}

// Passes a number of at most `most` digits; false where there is none.
static bool number(struct slice *text, size_t most)
{
    size_t size, digits = 0;
    for (; (size = digit(*text)) > 0; digits++) *text = text_from(*text, size);
    return digits > 0 && digits <= most;
}

// Passes up to `most` bytes before the next digit; false where there are none or more.
static bool gap(struct slice *text, size_t most, bool letters)
{
    size_t at = 0;
    while (at < text->size && at <= most && !digit(text_from(*text, at))) {
        const uint8_t byte = text->data[at++];
        if (byte == ':' || byte == '[' || (!letters && ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z'))) return false;
    }
    *text = text_from(*text, at);
    return at > 0 && at <= most;
}

// Skips the beginning of a message; false if the line doesn't begin one.
static bool stamp(struct slice *line, struct slice *day)
{
    struct slice rest = *line;
    for (size_t size; (size = unseen(rest)) > 0;) rest = text_from(rest, size);
    const bool bracket = text_begins(rest, "[");
    if (bracket) rest = text_from(rest, 1);
    day->data = rest.data;
    if (!number(&rest, 4) || !gap(&rest, 4, false) || !number(&rest, 2) || !gap(&rest, 4, false) || !number(&rest, 4))
        return false;
    day->size = (size_t)(rest.data - day->data);
    if (!gap(&rest, GAP, true) || !number(&rest, 2)) return false;
    size_t parts = 0;  // minutes, and seconds
    while (parts < 2 && (text_begins(rest, ":") || text_begins(rest, "."))) {
        struct slice part = text_from(rest, 1);
        if (!number(&part, 2)) break;
        rest = part;
        parts++;
    }
    if (parts == 0) return false;
    const char *end = bracket ? "] " : " - ";
    for (size_t at = 0; at < rest.size && at <= GAP && !digit(text_from(rest, at)); at++)
        if (text_begins(text_from(rest, at), end)) {
            *line = text_from(rest, at + strlen(end));
            return true;
        }
    return false;
}

// Skips the speaker; false if there is none.
static bool name(struct slice *line, struct slice *speaker)
{
    const uint8_t *end = memmem(line->data, line->size, ": ", 2);
    if (!end && text_ends(*line, ":")) end = line->data + line->size - 1;
    if (!end) return false;
    *speaker = (struct slice){line->data, (size_t)(end - line->data)};
    *line = text_from(*line, speaker->size + 1);
    if (text_begins(*line, " ")) *line = text_from(*line, 1);
    // "Anna changed the subject to "Trip: Oslo"" isn't a name.
    return speaker->size > 0 && speaker->size < WHATSAPP_NAME && !memchr(speaker->data, '"', speaker->size) &&
           !text_holds(*speaker, "“") && !text_holds(*speaker, "„") && !text_holds(*speaker, "«");
}

static struct slice without_end(struct slice line)
{
    while (line.size > 0 && (line.data[line.size - 1] == '\r' || line.data[line.size - 1] == '\n')) line.size--;
    return line;
}

bool whatsapp_begins(struct slice head)
{
    size_t said = 0;
    bool first = true;
    while (head.size > 0 && said < LEAST) {
        struct slice line = without_end(text_next_line(&head)), day, speaker;
        if (line.size == 0) continue;
        const bool stamped = stamp(&line, &day);
        if (first && !stamped) return false;
        first = false;
        said += stamped && name(&line, &speaker);
    }
    return said == LEAST;
}

// ---- messages ----

// "<Media omitted>" in any language: all that stands there, and more than a word.
static bool left_out(struct slice text)
{
    bool words = false;
    if (text.size < 3 || text.data[0] != '<' || text.data[text.size - 1] != '>') return false;
    for (size_t i = 1; i + 1 < text.size; i++) {
        if (strchr("<>/=\n", text.data[i])) return false;
        words |= text.data[i] == ' ' || text.data[i] >= 0x80;
    }
    return words;
}

static bool deleted(struct slice text)
{
    static const char *const said[] = {"This message was deleted",
                                       "You deleted this message",
                                       "Diese Nachricht wurde gel\xc3\xb6scht",
                                       "Du hast diese Nachricht gel\xc3\xb6scht",
                                       "Se elimin\xc3\xb3 este mensaje",
                                       "Eliminaste este mensaje",
                                       "Ce message a \xc3\xa9t\xc3\xa9 supprim\xc3\xa9",
                                       "Vous avez supprim\xc3\xa9 ce message",
                                       "Mensagem apagada",
                                       "Questo messaggio \xc3\xa8 stato eliminato",
                                       "null"};
    for (size_t i = 0; i < sizeof said / sizeof *said; i++) {
        const size_t size = strlen(said[i]);
        if (text_begins(text, said[i]) && (text.size == size || (text.size == size + 1 && text.data[size] == '.')))
            return true;
    }
    return false;
}

// Removes WhatsApp's additions after a text: an edit mark, a file's name.
static struct slice without_notes(struct slice text)
{
    static const char *const edited[] = {"<This message was edited>", "<Diese Nachricht wurde bearbeitet.>",
                                         "<Se edit\xc3\xb3 este mensaje.>"};
    const uint8_t *note = memmem(text.data, text.size, "\xe2\x80\x8e<", 4);
    if (note && text.data[text.size - 1] == '>') text.size = (size_t)(note - text.data);
    for (size_t i = 0; i < sizeof edited / sizeof *edited; i++)
        if (text_ends(text, edited[i])) text.size -= strlen(edited[i]);
    while (text.size > 0 && strchr(" \t\r\n", text.data[text.size - 1])) text.size--;
    return text;
}

void whatsapp_end(struct whatsapp *w, struct talks *talks)
{
    const struct slice text = w->text.size > 0 ? without_notes(text_buffer_from(&w->text, 0)) : (struct slice){0};
    if (w->open && text.size > 0 && !left_out(text) && !deleted(text)) {
        talks_day(talks, (struct slice){(const uint8_t *)w->day, w->day_size});
        talks_say(talks, (struct slice){(const uint8_t *)w->name, w->name_size}, text);
    }
    w->open = false;
    w->text.size = 0;
}

void whatsapp_line(struct whatsapp *w, struct slice line, struct talks *talks)
{
    struct slice text = line = without_end(line), day, speaker;
    if (!stamp(&text, &day)) {
        if (w->open) text_buffer_add_line(&w->text, line);
        return;
    }
    whatsapp_end(w, talks);
    if (!name(&text, &speaker)) return;
    w->open = true;
    w->name_size = 0;
    while (speaker.size > 0) {
        const size_t size = unseen(speaker);
        if (size == 0) w->name[w->name_size++] = (char)speaker.data[0];
        speaker = text_from(speaker, size ? size : 1);
    }
    w->day_size = day.size < TALK_DAY ? day.size : TALK_DAY - 1;
    memcpy(w->day, day.data, w->day_size);
    if (!text_begins(text, mark)) text_buffer_add_line(&w->text, text);
}
