#include "llm/tools/data/labels.h"

#include <string.h>

#include "core/unicode.h"

// In small letters.
static const char *const questions[] = {
    "question", "questions",  "frage",     "fragen",     "pregunta",  "preguntas", "domanda",   "domande",
    "pergunta", "perguntas",  "vraag",     "vragen",     "fråga",     "frågor",    "spørgsmål", "spørsmål",
    "kysymys",  "kysymykset", "spurning",  "pytanie",    "pytania",   "otázka",    "otázky",    "kérdés",
    "kérdések", "întrebare",  "intrebare", "întrebări",  "soru",      "sorular",   "вопрос",    "вопросы",
    "питання",  "запитання",  "въпрос",    "въпроси",    "питање",    "pitanje",   "pitanja",   "vprašanje",
    "ερώτηση",  "ερωτήσεις",  "küsimus",   "jautājums",  "klausimas", "demando",   "问题",      "問題",
    "質問",     "问",         "問",        "질문",       "سؤال",      "السؤال",    "سوال",      "שאלה",
    "प्रश्न",     "सवाल",       "câu hỏi",   "pertanyaan", "soalan",    "คำถาม",     "galdera",   "cwestiwn"};

static const char *const answers[] = {
    "answer",      "answers",    "antwort",    "antworten",  "réponse",   "réponses",   "reponse",   "reponses",
    "respuesta",   "respuestas", "risposta",   "risposte",   "resposta",  "respostas",  "antwoord",  "antwoorden",
    "svar",        "vastaus",    "vastaukset", "svör",       "odpowiedź", "odpowiedzi", "odpověď",   "odpovědi",
    "odpoveď",     "válasz",     "válaszok",   "răspuns",    "raspuns",   "răspunsuri", "cevap",     "cevaplar",
    "yanıt",       "ответ",      "ответы",     "відповідь",  "відповіді", "отговор",    "отговори",  "одговор",
    "odgovor",     "odgovori",   "απάντηση",   "απαντήσεις", "vastus",    "atbilde",    "atsakymas", "respondo",
    "答案",        "回答",       "答え",       "答",         "답변",      "대답",       "답",        "جواب",
    "الجواب",      "الإجابة",    "إجابة",      "پاسخ",       "תשובה",     "उत्तर",       "जवाब",      "trả lời",
    "câu trả lời", "jawaban",    "jawapan",    "คำตอบ",      "erantzuna", "ateb"};

// A question's letter, and those of its answers.
static const char *const letters[][2] = {{"q", "a"}, {"q", "r"}, {"f", "a"}, {"f", "r"}, {"p", "r"}, {"d", "r"},
                                         {"v", "a"}, {"s", "c"}, {"в", "о"}, {"o", "v"}, {"k", "v"}, {"p", "o"}};

bool label_same(struct slice a, struct slice b)
{
    while (a.size > 0 && b.size > 0)
        if (unicode_lower(text_next_point(&a)) != unicode_lower(text_next_point(&b))) return false;
    return a.size == b.size;
}

enum label label_of(struct slice word)
{
    for (size_t i = 0; i < sizeof questions / sizeof *questions; i++)
        if (label_same(word, text_slice(questions[i]))) return LABEL_QUESTION;
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++)
        if (label_same(word, text_slice(answers[i]))) return LABEL_ANSWER;
    return LABEL_NONE;
}

enum label label_of_letter(struct slice word, struct slice after)
{
    for (size_t i = 0; i < sizeof letters / sizeof *letters; i++) {
        if (after.size > 0 && label_same(after, text_slice(letters[i][0])) &&
            label_same(word, text_slice(letters[i][1])))
            return LABEL_ANSWER;
        if (label_same(word, text_slice(letters[i][0])) && (after.size == 0 || label_same(word, after)))
            return LABEL_QUESTION;
    }
    return LABEL_NONE;
}

// Bytes of the white space at the text's beginning or end, which may be a no-break space as French has before a colon.
static size_t space_at(struct slice text, bool end)
{
    static const char *const wide[] = {"\u00a0", "\u202f"};
    if (text.size == 0) return 0;
    const uint8_t c = text.data[end ? text.size - 1 : 0];
    if (c < 0x80) return c == ' ' || c == '\t' || c == '\r' || c == '\n';
    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++)
        if (end ? text_ends(text, wide[i]) : text_begins(text, wide[i])) return strlen(wide[i]);
    return 0;
}

struct slice label_trimmed(struct slice text)
{
    for (size_t size; (size = space_at(text, true)) > 0;) text.size -= size;
    for (size_t size; (size = space_at(text, false)) > 0;) text = (struct slice){text.data + size, text.size - size};
    return text;
}
