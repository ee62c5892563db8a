#include "llm/node/train/lesson/general_questions.h"

#include <string.h>

#define COUNT(list) (sizeof(list) / sizeof *(list))
// An own line for each question.
// clang-format off

static const char *const english_mixed[] = {
    "What is flour made from?",
    "How many legs does a cat have?",
    "Who invented the printing press?",
    "Who was Marie Curie?",
    "Who wrote Pride and Prejudice?",
    "Where is the Colosseum?",
    "What do lions eat?",
    "What is salt made of?",
    "When did the Titanic sink?",
    "Who wrote The Hobbit?",
    "What do fish breathe with?",
    "Which animal has a trunk?",
    "What is a friend?",
    "What is the opposite of wet?",
    "Tell me the capital of Denmark.",
    "Who was the first president of the United States?",
    "What is tofu made from?",
    "Is a whale a mammal?",
    "What is the opposite of dark?",
    "Who composed the Ninth Symphony?",
    "What colour is snow?",
    "What is the capital of England?",
    "What is 4+1?",
    "Why is the sea salty?",
    "How many legs does a dog have?",
    "Who painted Guernica?",
    "What is a baby dog called?",
    "What is the currency of Russia?",
    "Who was Albert Einstein?",
    "How much is 6 times 7?",
    "Who was the first woman in space?",
    "What is the currency of England?",
    "Name a red fruit.",
    "What is the currency of India?",
    "What is biology?",
    "Where do polar bears live?",
    "Which planet has rings?",
    "How many sides does a pentagon have?",
    "Who discovered gravity?",
    "What is air made of?",
    "Which animal is called the king of the jungle?",
    "When is Christmas?",
    "What is the opposite of early?",
    "What is the opposite of fast?",
    "How do I make tea?",
    "What is a restaurant?",
    "What is the longest river in the world?",
    "Which month comes after March?",
    "What is a potato?",
    "What is the capital of Poland?",
    "Can fish breathe under water?",
    "What is the smallest continent?",
    "What language is spoken in Germany?",
    "What does a thermometer measure?",
    "What is the first month of the year?",
    "What is the capital of Norway?",
    "How long is a marathon?",
    "Which ocean is between America and Europe?",
    "What is the currency of Germany?",
    "Which river flows through London?",
    "What is wine made from?",
    "What is the chemical symbol for iron?",
    "What is money?",
    "What is the opposite of happy?",
    "What is yogurt made from?",
    "What is the freezing point of water?",
    "What is an island?",
    "What language is spoken in Austria?",
    "How many hours are in a day?",
    "What is the capital of Ireland?",
    "What is 1+1?",
    "What is the currency of the United States?",
    "How many letters are in the English alphabet?",
    "Where do eggs come from?",
    "What is steel made of?",
    "What is the largest desert in the world?",
    "What is the capital of Sweden?",
    "What is 10+10?",
    "What is the opposite of black?",
    "What is the capital of Canada?",
    "What is the opposite of tall?",
    "What is a battery?",
    "What is the capital of Turkey?",
    "What is honey made from?",
    "What is the capital of Greece?",
    "What do horses eat?",
    "What is the capital of Portugal?",
    "How many seconds are in a minute?",
    "How many sides does a hexagon have?",
    "What is the opposite of strong?",
    "What is the opposite of open?",
    "Who wrote The Odyssey?",
    "What is the currency of Mexico?",
    "What is the opposite of near?",
    "What is the capital of Hungary?",
    "Who wrote Don Quixote?",
    "What is the opposite of loud?",
    "Who composed The Magic Flute?",
    "Who painted The Starry Night?",
    "What do you call a person who writes books?",
};
static const struct general_test english_tests[] = {
    {"What is the capital of Spain?", "madrid"},
    {"What is the capital of Russia?", "moscow"},
    {"What is the capital of China?", "beijing"},
    {"What is the capital of Egypt?", "cairo"},
    {"What is the opposite of up?", "down"},
    {"What is the opposite of left?", "right"},
    {"What is the opposite of good?", "bad|evil"},
    {"How many minutes are in an hour?", "60|sixty"},
    {"How many months are in a year?", "12|twelve"},
    {"Which planet is called the red planet?", "mars"},
    {"What is frozen water called?", "ice"},
    {"Who invented the telephone?", "bell"},
    {"What is the highest mountain on Earth?", "everest"},
    {"Which language is spoken in Mexico?", "spanish"},
    {"Which organ pumps blood through the body?", "heart"},
    {"What is a young cat called?", "kitten"},
    {"Who wrote Hamlet?", "shakespeare"},
    {"Which colour is grass?", "green"},
    {"What is the chemical symbol for gold?", "au"},
    {"Which gas do plants take in from the air?", "carbon dioxide|co2"},
    {"Which star is at the centre of our solar system?", "sun"},
    {"How many wheels does a bicycle have?", "2|two"},
    {"Which season comes after winter?", "spring"},
    {"Which metal is attracted by a magnet?", "iron"},
};

static const char *const german_mixed[] = {
    "Was ist ein Freund?",
    "Woraus besteht Salz?",
    "Was fressen Löwen?",
    "Was ist das Gegenteil von nass?",
    "Was ist die Hauptstadt von Österreich?",
    "Wie viele Beine hat ein Hund?",
    "Hallo!",
    "Wer bist du?",
    "Vielen Dank!",
    "Nenne drei Früchte.",
    "Was ist eine Bibliothek?",
    "Was ist 3 plus 3?",
    "Warum ist der Himmel blau?",
    "Was ist das Gegenteil von schnell?",
    "Wer war Mozart?",
    "Was ist ein Computer?",
    "Was ist Regen?",
    "Was ist die Hauptstadt von Polen?",
    "Was ist ein Fluss?",
    "Nenne drei Farben.",
    "Was ist das Gegenteil von leise?",
    "Was macht ein Arzt?",
    "Was ist Strom?",
    "Wofür braucht man eine Landkarte?",
    "Was ist 10 minus 4?",
    "Was ist das Gegenteil von leer?",
    "Was ist ein Museum?",
    "Woraus besteht Glas?",
    "Wer war Albert Einstein?",
    "Was ist die Hauptstadt von Norwegen?",
    "Was ist ein Vulkan?",
    "Nenne ein Tier, das im Meer lebt.",
    "Was ist das Gegenteil von stark?",
    "Was ist Demokratie?",
    "Was ist ein Fahrrad?",
    "Wozu braucht man Geld?",
};
static const struct general_test german_tests[] = {
    {"Was ist die Hauptstadt von Spanien?", "madrid"},
    {"Was ist die Hauptstadt von Russland?", "moskau"},
    {"Was ist das Gegenteil von oben?", "unten"},
    {"Was ist das Gegenteil von gut?", "schlecht|böse"},
    {"Wie viele Minuten hat eine Stunde?", "60|sechzig"},
    {"Wie viele Monate hat ein Jahr?", "12|zwölf"},
    {"Wer hat Hamlet geschrieben?", "shakespeare"},
    {"Welcher Berg ist der höchste der Erde?", "everest"},
    {"Welche Farbe hat Gras?", "grün|grüne"},
    {"Wie heißt gefrorenes Wasser?", "eis"},
    {"Welches Organ pumpt das Blut durch den Körper?", "herz"},
    {"Welche Sprache spricht man in Mexiko?", "spanisch"},
};

static const char *const french_mixed[] = {
    "Qu'est-ce qu'un ami ?",
    "De quoi est fait le sel ?",
    "Que mangent les lions ?",
    "Quel est le contraire de mouillé ?",
    "Quelle est la capitale de l'Autriche ?",
    "Combien de pattes a un chien ?",
    "Bonjour !",
    "Qui es-tu ?",
    "Merci beaucoup !",
    "Cite trois fruits.",
    "Qu'est-ce qu'une bibliothèque ?",
    "Combien font 3 plus 3 ?",
    "Pourquoi le ciel est-il bleu ?",
    "Quel est le contraire de rapide ?",
    "Qui était Mozart ?",
    "Qu'est-ce qu'un ordinateur ?",
    "Qu'est-ce que la pluie ?",
    "Quelle est la capitale de la Pologne ?",
    "Qu'est-ce qu'une rivière ?",
    "Cite trois couleurs.",
    "Quel est le contraire de bruyant ?",
    "Que fait un médecin ?",
    "Qu'est-ce que l'électricité ?",
    "À quoi sert une carte ?",
    "Combien font 10 moins 4 ?",
    "Quel est le contraire de vide ?",
    "Qu'est-ce qu'un musée ?",
    "De quoi est fait le verre ?",
    "Qui était Albert Einstein ?",
    "Quelle est la capitale de la Norvège ?",
    "Qu'est-ce qu'un volcan ?",
    "Cite un animal qui vit dans la mer.",
    "Quel est le contraire de fort ?",
    "Qu'est-ce que la démocratie ?",
    "Qu'est-ce qu'un vélo ?",
    "À quoi sert l'argent ?",
};
static const struct general_test french_tests[] = {
    {"Quelle est la capitale de l'Italie ?", "rome"},
    {"Quelle est la capitale de la Russie ?", "moscou"},
    {"Quel est le contraire de haut ?", "bas"},
    {"Quel est le contraire de bon ?", "mauvais"},
    {"Combien de minutes y a-t-il dans une heure ?", "60|soixante"},
    {"Combien de mois y a-t-il dans une année ?", "12|douze"},
    {"Qui a écrit Hamlet ?", "shakespeare"},
    {"Quelle est la plus haute montagne du monde ?", "everest"},
    {"De quelle couleur est l'herbe ?", "vert|verte"},
    {"Comment appelle-t-on l'eau gelée ?", "glace"},
    {"Quel organe pompe le sang dans le corps ?", "cœur|coeur"},
    {"Quelle langue parle-t-on au Mexique ?", "espagnol"},
};

static const char *const spanish_mixed[] = {
    "¿Qué es un amigo?",
    "¿De qué está hecha la sal?",
    "¿Qué comen los leones?",
    "¿Qué es lo contrario de mojado?",
    "¿Cuál es la capital de Austria?",
    "¿Cuántas patas tiene un perro?",
    "¡Hola!",
    "¿Quién eres?",
    "¡Muchas gracias!",
    "Nombra tres frutas.",
    "¿Qué es una biblioteca?",
    "¿Cuánto es 3 más 3?",
    "¿Por qué es azul el cielo?",
    "¿Qué es lo contrario de rápido?",
    "¿Quién fue Mozart?",
    "¿Qué es un ordenador?",
    "¿Qué es la lluvia?",
    "¿Cuál es la capital de Polonia?",
    "¿Qué es un río?",
    "Nombra tres colores.",
    "¿Qué hace un médico?",
    "¿Qué es la electricidad?",
    "¿Para qué sirve un mapa?",
    "¿Cuánto es 10 menos 4?",
    "¿Qué es lo contrario de vacío?",
    "¿Qué es un museo?",
    "¿De qué está hecho el vidrio?",
    "¿Quién fue Albert Einstein?",
    "¿Qué es un volcán?",
    "Nombra un animal que vive en el mar.",
    "¿Qué es la democracia?",
    "¿Para qué sirve el dinero?",
};
static const struct general_test spanish_tests[] = {
    {"¿Cuál es la capital de Italia?", "roma"},
    {"¿Cuál es la capital de Rusia?", "moscú"},
    {"¿Qué es lo contrario de arriba?", "abajo"},
    {"¿Qué es lo contrario de bueno?", "malo"},
    {"¿Cuántos minutos tiene una hora?", "60|sesenta"},
    {"¿Cuántos meses tiene un año?", "12|doce"},
    {"¿Quién escribió Hamlet?", "shakespeare"},
    {"¿Cuál es la montaña más alta del mundo?", "everest"},
    {"¿De qué color es la hierba?", "verde"},
    {"¿Cómo se llama el agua congelada?", "hielo"},
    {"¿Qué órgano bombea la sangre?", "corazón"},
    {"¿Qué idioma se habla en México?", "español"},
};

static const char *const italian_mixed[] = {
    "Che cos'è un amico?",
    "Di che cosa è fatto il sale?",
    "Che cosa mangiano i leoni?",
    "Qual è il contrario di bagnato?",
    "Qual è la capitale dell'Austria?",
    "Quante zampe ha un cane?",
    "Ciao!",
    "Chi sei?",
    "Grazie mille!",
    "Nomina tre frutti.",
    "Che cos'è una biblioteca?",
    "Quanto fa 3 più 3?",
    "Perché il cielo è blu?",
    "Qual è il contrario di veloce?",
    "Chi era Mozart?",
    "Che cos'è un computer?",
    "Che cos'è la pioggia?",
    "Qual è la capitale della Polonia?",
    "Che cos'è un fiume?",
    "Nomina tre colori.",
    "Che cosa fa un medico?",
    "Che cos'è l'elettricità?",
    "A che cosa serve una mappa?",
    "Quanto fa 10 meno 4?",
    "Qual è il contrario di vuoto?",
    "Che cos'è un museo?",
    "Di che cosa è fatto il vetro?",
    "Chi era Albert Einstein?",
    "Che cos'è un vulcano?",
    "Nomina un animale che vive nel mare.",
    "Che cos'è la democrazia?",
    "A che cosa serve il denaro?",
};
static const struct general_test italian_tests[] = {
    {"Qual è la capitale della Spagna?", "madrid"},
    {"Qual è la capitale della Russia?", "mosca"},
    {"Qual è il contrario di sopra?", "sotto"},
    {"Qual è il contrario di buono?", "cattivo"},
    {"Quanti minuti ci sono in un'ora?", "60|sessanta"},
    {"Quanti mesi ci sono in un anno?", "12|dodici"},
    {"Chi ha scritto Amleto?", "shakespeare"},
    {"Qual è la montagna più alta del mondo?", "everest"},
    {"Di che colore è l'erba?", "verde"},
    {"Come si chiama l'acqua congelata?", "ghiaccio"},
    {"Quale organo pompa il sangue?", "cuore"},
    {"Quale lingua si parla in Messico?", "spagnolo"},
};

static const char *const portuguese_mixed[] = {
    "O que é um amigo?",
    "De que é feito o sal?",
    "O que comem os leões?",
    "Qual é o contrário de molhado?",
    "Qual é a capital da Áustria?",
    "Quantas patas tem um cão?",
    "Olá!",
    "Quem é você?",
    "Muito obrigado!",
    "Diga o nome de três frutas.",
    "O que é uma biblioteca?",
    "Quanto é 3 mais 3?",
    "Por que o céu é azul?",
    "Qual é o contrário de rápido?",
    "Quem foi Mozart?",
    "O que é um computador?",
    "O que é a chuva?",
    "Qual é a capital da Polónia?",
    "O que é um rio?",
    "Diga o nome de três cores.",
    "O que faz um médico?",
    "O que é a eletricidade?",
    "Para que serve um mapa?",
    "Quanto é 10 menos 4?",
    "Qual é o contrário de vazio?",
    "O que é um museu?",
    "De que é feito o vidro?",
    "Quem foi Albert Einstein?",
    "O que é um vulcão?",
    "Diga o nome de um animal que vive no mar.",
    "O que é a democracia?",
    "Para que serve o dinheiro?",
};
static const struct general_test portuguese_tests[] = {
    {"Qual é a capital da Espanha?", "madrid|madri"},
    {"Qual é a capital da Rússia?", "moscovo|moscou"},
    {"Qual é o contrário de cima?", "baixo"},
    {"Qual é o contrário de bom?", "mau|ruim"},
    {"Quantos minutos tem uma hora?", "60|sessenta"},
    {"Quantos meses tem um ano?", "12|doze"},
    {"Quem escreveu Hamlet?", "shakespeare"},
    {"Qual é a montanha mais alta do mundo?", "everest|evereste"},
    {"De que cor é a relva?", "verde"},
    {"Como se chama a água congelada?", "gelo"},
    {"Que órgão bombeia o sangue?", "coração"},
    {"Que língua se fala no México?", "espanhol"},
};

static const char *const dutch_mixed[] = {
    "Wat is een vriend?",
    "Waaruit bestaat zout?",
    "Wat eten leeuwen?",
    "Wat is het tegenovergestelde van nat?",
    "Wat is de hoofdstad van Oostenrijk?",
    "Hoeveel poten heeft een hond?",
    "Hallo!",
    "Wie ben jij?",
    "Hartelijk bedankt!",
    "Noem drie vruchten.",
    "Wat is een bibliotheek?",
    "Hoeveel is 3 plus 3?",
    "Waarom is de lucht blauw?",
    "Wat is het tegenovergestelde van snel?",
    "Wie was Mozart?",
    "Wat is een computer?",
    "Wat is regen?",
    "Wat is de hoofdstad van Polen?",
    "Wat is een rivier?",
    "Noem drie kleuren.",
    "Wat doet een arts?",
    "Wat is elektriciteit?",
    "Waar dient een kaart voor?",
    "Hoeveel is 10 min 4?",
    "Wat is het tegenovergestelde van leeg?",
    "Wat is een museum?",
    "Waarvan is glas gemaakt?",
    "Wie was Albert Einstein?",
    "Wat is een vulkaan?",
    "Noem een dier dat in zee leeft.",
    "Wat is democratie?",
    "Waar dient geld voor?",
};
static const struct general_test dutch_tests[] = {
    {"Wat is de hoofdstad van Spanje?", "madrid"},
    {"Wat is de hoofdstad van Rusland?", "moskou"},
    {"Wat is het tegenovergestelde van boven?", "onder|beneden"},
    {"Wat is het tegenovergestelde van goed?", "slecht|kwaad"},
    {"Hoeveel minuten heeft een uur?", "60|zestig"},
    {"Hoeveel maanden heeft een jaar?", "12|twaalf"},
    {"Wie schreef Hamlet?", "shakespeare"},
    {"Wat is de hoogste berg ter wereld?", "everest"},
    {"Welke kleur heeft gras?", "groen"},
    {"Hoe heet bevroren water?", "ijs"},
    {"Welk orgaan pompt het bloed rond?", "hart"},
    {"Welke taal spreekt men in Mexico?", "spaans"},
};
// clang-format on

#define LANGUAGE(name, list, common)                                                       \
    {                                                                                      \
        name, common, list##_mixed, list##_tests, COUNT(list##_mixed), COUNT(list##_tests) \
    }

// English first.
static const struct general_language languages[] = {
    LANGUAGE("English", english, "the and is are what you how of to can when where do with for it"),
    LANGUAGE("German", german, "der die das und ist wie ich ein nicht wir sie wo wann kann es den mit von"),
    LANGUAGE("French", french, "le la les et est un une que je vous où des pour du en dans quel il au"),
    LANGUAGE("Spanish", spanish, "el los las y es un una que para por cómo dónde del se con está en no"),
    LANGUAGE("Italian", italian, "il gli è un una che per di come dove del non si sono della e i alla"),
    LANGUAGE("Portuguese", portuguese, "o os as é um uma que para por como onde do da não são em e no com"),
    LANGUAGE("Dutch", dutch, "de het een en is van ik niet wat hoe waar voor zijn met je wij op kan"),
};

static bool is_letter(uint8_t c)
{
    return c >= 0x80 || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool has_word(const char *list, const uint8_t *word, size_t size)
{
    for (const char *at = list; *at;) {
        const size_t next = strcspn(at, " ");
        if (next == size && memcmp(at, word, size) == 0) return true;
        at += next + (at[next] == ' ');
    }
    return false;
}

const struct general_language *general_language_of(struct slice text)
{
    enum { WORD_MAX = 8 };
    size_t found[COUNT(languages)] = {0}, best = 0;
    const size_t size = text.size < GENERAL_LANGUAGE_SAMPLE ? text.size : GENERAL_LANGUAGE_SAMPLE;
    for (size_t at = 0, end; at < size; at = end + 1) {
        uint8_t word[WORD_MAX];
        for (end = at; end < size && is_letter(text.data[end]);) end++;
        if (end == at || end - at > WORD_MAX) continue;
        for (size_t i = 0; i < end - at; i++) {
            const uint8_t c = text.data[at + i];
            word[i] = c >= 'A' && c <= 'Z' ? (uint8_t)(c + 'a' - 'A') : c;
        }
        for (size_t i = 0; i < COUNT(languages); i++) found[i] += has_word(languages[i].common, word, end - at);
    }
    for (size_t i = 1; i < COUNT(languages); i++)
        if (found[i] > found[best]) best = i;
    return &languages[best];
}

size_t general_mixed(const struct general_language *language, const char *out[GENERAL_MIXED_MAX])
{
    size_t count = 0;
    for (size_t i = 0; count < GENERAL_MIXED_MAX && i < languages->mixed_count; i++) {
        if (language != languages && i < language->mixed_count) out[count++] = language->mixed[i];
        if (count < GENERAL_MIXED_MAX) out[count++] = languages->mixed[i];
    }
    return count;
}

size_t general_tests(const struct general_language *language, struct general_test out[GENERAL_TESTS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; count < GENERAL_TESTS_MAX && i < languages->test_count; i++) {
        if (language != languages && i < language->test_count) out[count++] = language->tests[i];
        if (count < GENERAL_TESTS_MAX) out[count++] = languages->tests[i];
    }
    return count;
}
