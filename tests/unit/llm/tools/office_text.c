// Word, OpenDocument and HTML: cells keep their columns, and numbers their value and their list's labels. Expected
// labels, letters and places are those that LibreOffice 7.4 shows.
#include "tsan_start.h"

#include "unit/llm/tools/office.h"

static char built[1 << 16];

__attribute__((format(printf, 1, 2))) static void build(const char *format, ...)
{
    va_list args;
    const size_t used = strlen(built);
    va_start(args, format);
    vsnprintf(built + used, sizeof built - used, format, args);
    va_end(args);
}

// The parts are written without prefixes, which readers ignore. One text holds both styles and lists.
static void word_gives(const char *styles, const char *body, const char *expected)
{
    char *document, *other;
    assert_true(asprintf(&document, "<document><body>%s</body></document>", body) > 0);
    assert_true(asprintf(&other, "<all>%s</all>", styles) > 0);
    const char *const parts[][2] = {
        {"_rels/.rels", LINKS(LINK("r", "officeDocument", "main.xml"))},
        {"_rels/main.xml.rels", LINKS(LINK("a", "styles", "other.xml") LINK("b", "numbering", "other.xml"))},
        {"main.xml", document},
        {"other.xml", other},
        {NULL, NULL}};
    gives(parts, expected);
    free(document);
    free(other);
}

static void open_gives(const char *styles, const char *body, const char *expected)
{
    char *content, *other;
    assert_true(asprintf(&content, "<content>%s</content>", body) > 0);
    assert_true(asprintf(&other, "<all><office:styles>%s</office:styles></all>", styles) > 0);
    const char *const parts[][2] = {
        {"mimetype", "application/vnd.oasis.opendocument.text"},
        {"content.xml", content},
        {"styles.xml", other},
        {"Object 1/content.xml", "<math><semantics><mrow><mfrac><mn>1</mn><mn>2</mn></mfrac><mo>+</mo><mroot><mn>8</"
                                 "mn><mn>3</mn></mroot></mrow><annotation>1 over 2</annotation></semantics></math>"},
        {NULL, NULL}};
    gives(parts, expected);
    free(content);
    free(other);
}

static void file_gives(const char *name, const char *text, const char *expected)
{
    assert_int_equal(read_bytes_as(name, slice_of(text), NULL, &(struct source_options){0}, &summary, why),
                     CORE_ERR_OK);
    assert_string_equal(read_as, expected);
}

// clang-format off
#define RUN(look, text)   "<r><rPr>" look "</rPr><t>" text "</t></r>"
#define T(text)           RUN("", text)
#define P(look, runs)     "<p><pPr>" look "</pPr>" runs "</p>"
#define CELL(look, text)  "<tc><tcPr>" look "</tcPr>" P("", T(text)) "</tc>"
#define C(text)           CELL("", text)
#define ROW(cells)        "<tr>" cells "</tr>"
#define O_P(text)         "<text:p>" text "</text:p>"
#define O_CELL(look, text) "<table:table-cell " look ">" O_P(text) "</table:table-cell>"
#define O_C(text)         O_CELL("", text)
#define O_ROW(cells)      "<table:table-row>" cells "</table:table-row>"
#define O_SPAN(style, text) "<text:span text:style-name='" style "'>" text "</text:span>"
#define O_STYLE(family, name, more, look) \
    "<style:style style:family='" family "' style:name='" name "' " more "><style:text-properties " \
    look "/></style:style>"

static void cells_keep_their_columns(void **state)
{
    static const char fees[] = "Fees\n\tChildren\tAdults\tSeniors\nSauna\t\t55\t45\nSauna\t10 EUR\t\t5\n\n";
    word_gives("", P("", T("Fees")) "<tbl>"
               ROW("<trPr><gridBefore val='1'/></trPr>" C("Children") C("Adults") C("Seniors"))
               ROW(CELL("<vMerge val='restart'/>", "Sauna") C("") C("55") C("45"))
               ROW(CELL("<vMerge/>", "") CELL("<gridSpan val='2'/>", "10</t><tab/><t>EUR") C("5")) "</tbl>", fees);
    open_gives("", O_P("Fees") "<table:table>"
               O_ROW(O_C("") O_C("Children") O_C("Adults") O_C("Seniors"))
               O_ROW(O_CELL("table:number-rows-spanned='2'", "Sauna") O_C("") O_C("55") O_C("45"))
               O_ROW("<table:covered-table-cell>" O_P("covered") "</table:covered-table-cell>"
                     O_CELL("table:number-columns-spanned='2'", "10<text:line-break/>EUR")
                     "<table:covered-table-cell/>" O_C("5"))
               "</table:table>", fees);
    file_gives("a.html", "<table><caption>Fees<tr><th><th>Children<th>Adults<th>Seniors"
               "<tr><td ROWSPAN=2>Sauna<td>&nbsp;<td>55<td>45<tr><td colspan='2'><p>10<p>EUR<td>5</table>", fees);
    // Borders that miss each other by a hair.
    word_gives("", "<tbl><tblGrid><gridCol w='30'/><gridCol w='900'/><gridCol w='200'/><gridCol w='900'/></tblGrid>"
               ROW("<trPr><gridBefore val='1'/></trPr>" CELL("<gridSpan val='2'/>", "a") C("b"))
               ROW(CELL("<gridSpan val='3'/>", "c") C("d")) "</tbl>", "a\t\tb\nc\t\td\n\n");
    word_gives("", "<tbl>" ROW(CELL("<gridSpan val='2'/>", "a") C("b")) ROW(C("c") CELL("<gridSpan val='2'/>",
               "d")) "</tbl>",
               "a\t\tb\nc\t\td\n\n");
    // A table that lays out a page has no values.
    file_gives("a.html", "<table><tr><td>Home<td><h1>Pool</h1>Open daily.</table>", "Home\nPool\n\nOpen daily.\n\n");
}

static void hidden_text_is_left_out(void **state)
{
    word_gives("<style styleId='A'><basedOn val='B'/></style>"
               "<style styleId='B'><basedOn val='A'/><rPr><vanish/></rPr></style>",
               P("", T("Open.") RUN("<rStyle val='A'/>", "47") RUN("<rStyle val='A'/>", "11"))
               P("<pStyle val='B'/>", T("The key"))
               P("<pStyle val='B'/>", RUN("<vanish val='0'/>", "Shown ")
               RUN("<vanish/><rPrChange><rPr><vanish val='0'/></rPr></rPrChange>", "not"))
               P("", RUN("<rPrChange><rPr><vanish/></rPr></rPrChange>", "again.")), "Open.\nShown again.\n\n");
    leaves_out("3 hidden texts");
    open_gives(O_STYLE("text", "A", "style:parent-style-name='B'", "")
               O_STYLE("text", "B", "style:parent-style-name='A'", "text:display='none'")
               O_STYLE("paragraph", "N", "", "text:display='none'"),
               O_P("Open." O_SPAN("A", "4711")) "<text:p text:style-name='N'>The key</text:p>"
               "<text:section text:display='none'>" O_P("no") "</text:section>"
               O_P("no<text:hidden-paragraph text:is-hidden='true'/>no")
               O_P("Shown\n   <text:hidden-text text:is-hidden='false'>again.</text:hidden-text>"),
               "Open.\nShown again.\n\n");
    leaves_out("4 hidden texts");
    file_gives("a.html", "<style><!-- /* a */ p.no, #x { display: none } .answer{display:none} .open "
               ".answer{display:block}"
               "@media print { .menu { display: none } } --></style>"
               "<p>Open.<span hidden>4711</span><p class='a no'>key<div style='color:red; display:none'>"
               "<div>no</div>no</div>"
               "<p class='answer menu'>Shown <b id=x>not</b>again.", "Open.\n\nShown again.\n\n");
    leaves_out("5 hidden texts");
}

static void pages_have_all_named_letters(void **state)
{
    file_gives("a.html", "&Lstrok;&oacute;d&zacute; &fjlig;ord &CounterClockwiseContourIntegral; &semi; &Amp;",
               "Łódź fjord ∳ ; &Amp;\n\n");
}

static void numbers_stay_what_they_are(void **state)
{
    static const char expected[] = "10⁻⁶ H₂O 2nd 2^(n+1) fee 25, 50 µg 5 kΩ, 1 1/2 +³√8.\n\n";
    word_gives("", P("", T("10") RUN("<vertAlign val='superscript'/>", "-") RUN("<vertAlign val='superscript'/>",
               "6 ") T("H")
                 RUN("<vertAlign val='subscript'/>", "2") T("O 2") RUN("<vertAlign val='superscript'/>", "nd") T(" 2")
                 RUN("<vertAlign val='superscript'/>", "n+1") T(" fee ") RUN("<dstrike/><strike val='0'/>", "20")
                 T("25, 50 ")
                 "<r><sym font='Symbol' char='F06D'/></r>" T("g 5 k") RUN("<rFonts ascii='Symbol'/>", "W") T(", 1")
                 "<oMath><f><fPr/><num>" T("1") "</num><den>" T("2") "</den></f>" T("+")
                 "<rad><deg>" T("3") "</deg><e>" T("8") "</e></rad></oMath>" T(".")), expected);
    leaves_out("1 deleted or struck-out text");
    open_gives(O_STYLE("text", "up", "", "style:text-position='super 58%'") O_STYLE("text", "down", "",
               "style:text-position='-33% 58%'")
               O_STYLE("text", "old", "", "style:text-line-through-style='solid'") O_STYLE("text", "greek", "",
               "style:font-name='Symbol1'"),
               O_P("10" O_SPAN("up", "−6") " H" O_SPAN("down", "2") "O 2" O_SPAN("up", "nd") " 2"
               O_SPAN("up", "n+1") " fee "
                   O_SPAN("old", "20") "25, 50 " O_SPAN("greek", "&#xF06D;") "g 5 k" O_SPAN("greek", "W") ", 1"
                   "<draw:frame><draw:object xlink:href='./Object 1'/><draw:image/></draw:frame>."), expected);
    leaves_out("1 deleted or struck-out text");
    file_gives("a.html", "10<sup>&minus;6</sup> H<sub>2</sub>O 2<sup>nd</sup> 2<sup>n+1</sup> fee <s>20</s>25, 50 "
               "&micro;g 5 k&Omega;, 1"
               "<math><mfrac><mn>1</mn> <mn>2</mn></mfrac><mo>+</mo><mroot><mn>8</mn><mn>3</mn></mroot></math>.",
               expected);
    word_gives("", P("", "<oMath><f><num>" T("a+b") "</num><den>" T("2")
               "<d><dPr><begChr val='['/><endChr val=']'/></dPr><e>"
                 "<sSup><e>" T("c") "</e><sup>" T("2") "</sup></sSup></e></d></den></f></oMath>"),
                 "(a+b)/(2[c²])\n\n");
    word_gives("", P("", T("5") "<r><sym font='Webdings' char='F041'/></r>" T("0")), "5\ufffd0\n\n");
    leaves_out("1 symbol of a picture font");
}

#define FIELD(type) "<r><fldChar fldCharType='" type "'/></r>"
#define CODE(text)  "<r><instrText>" text "</instrText></r>"

static void only_the_pages_text_is_read(void **state)
{
    word_gives("", P("", FIELD("begin") CODE(" TO") CODE("C \\o") FIELD("separate") T("Pool") FIELD("begin")
               CODE("PAGEREF")
                 FIELD("separate") T("2") FIELD("end")) P("", FIELD("end"))
               P("<framePr dropCap='drop'/>", T("O"))
               P("", T("pen 1") "<r><drawing><pic/><txbxContent>" P("", T("2 boats"))
               "</txbxContent></drawing></r>" T("0 hours")
                 FIELD("begin") CODE("IF ") FIELD("begin") FIELD("separate") T("7") FIELD("end") FIELD("separate")
                 T(".") FIELD("end")
                 "<r><commentReference id='1'/></r>")
               P("", "<r><fldChar fldCharType='begin'><ffData><checkBox><default val='0'/><checked/></checkBox>"
               "</ffData></fldChar></r>"
                 FIELD("end") T(" Dogs")), "Open 10 hours.\n2 boats\n☒ Dogs\n\n");
    leaves_out("1 comment, 1 picture or embedded object, 1 table of contents");
    open_gives("</office:styles><style:footer>" O_P("Page") "</style:footer><office:styles>",
               "<text:table-of-content>" O_P("Pool 2") "</text:table-of-content>"
               O_P("Open 1<draw:frame><draw:text-box>" O_P("2 boats") "</draw:text-box></draw:frame>0 hours."
                   "<draw:frame><draw:image><office:binary-data>AAAA</office:binary-data></draw:image></draw:frame>"),
               "Open 10 hours.\n2 boats\n\n");
    leaves_out("1 picture or embedded object, 1 page header or footer, 1 table of contents");
}

#define LEVEL(level, format, start, text) \
    "<lvl ilvl='" level "'><start val='" start "'/><numFmt val='" format "'/><lvlText val='" text "'/></lvl>"
#define LIST(id, abstract, more) "<num numId='" id "'><abstractNumId val='" abstract "'/>" more "</num>"
#define ITEM(list, level, text) P("<numPr><ilvl val='" level "'/><numId val='" list "'/></numPr>", T(text))
#define O_ITEM(more, text)      "<text:list-item " more ">" O_P(text) "</text:list-item>"

static void lists_have_their_numbers(void **state)
{
    static const char expected[] = "§ 1 Rules\n\nI. one\nz) a\naa) b\nII. two\nIX. nine\n• dot\n\n§ 2 Fees\n\n";
    word_gives("<style styleId='H'><name val='heading 1'/><pPr><numPr><numId val='4'/></numPr></pPr></style>"
               "<abstractNum abstractNumId='0'>" LEVEL("0", "upperRoman", "1", "%1.") LEVEL("1", "lowerLetter",
               "26", "%2)") "</abstractNum>"
               "<abstractNum abstractNumId='1'>" LEVEL("0", "decimal", "1", "§ %1") LEVEL("1", "bullet", "1", "o")
               "</abstractNum>"
               LIST("1", "0", "") LIST("2", "0", "") LIST("3", "0",
               "<lvlOverride ilvl='0'><startOverride val='9'/></lvlOverride>") LIST("4", "1", ""),
               P("<pStyle val='H'/>", T("Rules")) ITEM("1", "0", "one") ITEM("1", "1", "a") ITEM("1", "1", "b")
               P("<numPr><numId val='1'/></numPr><rPr><del/></rPr>", "<del>" T("deleted") "</del>")
               ITEM("2", "0", "two") ITEM("3", "0", "nine") ITEM("4", "1", "dot")
               P("<pStyle val='H'/>", T("Fees")), expected);
    open_gives("<text:outline-style><text:outline-level-style text:level='1' style:num-prefix='§ ' "
               "style:num-format='1'/></text:outline-style>"
               "<text:list-style style:name='L'><text:list-level-style-number text:level='1' style:num-format='I' "
               "style:num-suffix='.'/>"
               "<text:list-level-style-number text:level='2' style:num-format='a' text:start-value='26' "
               "loext:num-list-format='%2%)'/></text:list-style>"
               "<text:list-style style:name='B'><text:list-level-style-bullet text:level='1' text:bullet-char='o'/>"
               "</text:list-style>",
               "<text:h text:outline-level='1'>Rules</text:h><text:list xml:id='a' text:style-name='L'>"
               "<text:list-item>" O_P("one")
               "<text:list>" O_ITEM("", "a") O_ITEM("", "b") "</text:list></text:list-item></text:list>"
               "<text:list text:continue-list='a' text:style-name='L'>" O_ITEM("", "two")
               O_ITEM("text:start-value='9'", "nine") "</text:list>"
               "<text:list text:style-name='B'>" O_ITEM("", "dot")
               "</text:list><text:h text:outline-level='1'>Fees</text:h>", expected);
    file_gives("a.html", "<ol type=I><li>one<ol type=a start=26><li>a<li>b</ol><li value=9><p>nine</ol><ul>"
               "<li>dot</ul>",
               "I. one\n\nz. a\naa. b\n\nIX. nine\n\n• dot\n\n");
    // Labels stay labels behind a number, and the letters of an answer's list are none.
    word_gives("<abstractNum abstractNumId='0'>" LEVEL("0", "decimal", "1", "1.%1") LEVEL("1", "lowerLetter", "4",
               "%2.") "</abstractNum>" LIST("1", "0", ""),
               ITEM("1", "0", "Question: How?") P("", T("Answer: So:")) ITEM("1", "1", "push") ITEM("1", "1", "pull"),
               "user: How?|assistant: So:\nd. push\ne. pull|\n");
}

static void tables_of_questions_stand_anywhere(void **state)
{
    static const char pairs[] = "user: When?|assistant: At six.\nOr later.|\nuser: Dogs?|assistant: Q: no label|\n";
    char expected[1024];
    size_t used = (size_t)snprintf(expected, sizeof expected, "%s", pairs);
    built[0] = 0;
    for (int i = 0; i < 25; i++) {
        build(P("", T("Rule %d.")), i);
        used += (size_t)snprintf(expected + used, sizeof expected - used, "Rule %d.\n", i);
    }
    snprintf(expected + used, sizeof expected - used, "Pets\n\n");
    build("<tbl>" ROW(C("No.") C("Question") C("Answer")) ROW(C("1") C("When?") C("At six.</t><br/><t>Or later."))
          ROW(CELL("<gridSpan val='3'/>", "Pets")) ROW(C("2") C("Dogs?") C("Q: no label")) ROW(C("3") C("Cats?")
          C("")) "</tbl>");
    word_gives("", built, expected);
    assert_string_equal(summary.rows.unused, "'No.'");
    assert_string_equal(summary.rows.first, "row 5 of a table: it has no answer");
    open_gives("", "<table:table>" O_ROW(O_C("Antwort") O_C("Frage"))
               O_ROW(O_C("At six.</text:p><text:p>Or later.") O_C("When?"))
               O_ROW(O_C("Q: no label") O_C("Dogs?")) "</table:table>", pairs);
    file_gives("a.html", "<h1>Pool</h1><table><tr><th>Question<th>Answer<tr><td>When?<td>At six.</table>Bye.",
               "# Pool\n\nuser: When?|assistant: At six.|\nBye.\n\n");
    // So do labelled ones, with an answer of any length.
    built[0] = 0;
    for (int i = 0; i < 25; i++) build("Rule %d.\n", i);
    build("Q: How?\nA: So.\n");
    for (int i = 0; i < 40; i++) build("Step %d.\n", i);
    build("Q: When?\nA: Now.\nQ: Where?\nA: Here.\n");
    assert_int_equal(read_bytes_as("a.txt", slice_of(built), NULL, &(struct source_options){0}, &summary, why),
               CORE_ERR_OK);
    assert_non_null(strstr(read_as, "Rule 24.\nuser: How?|assistant: So.\nStep 0."));
}

static void headings_end_answers(void **state)
{
    static const char expected[] = "user: When?|assistant: At six.|\nMoney\nuser: Fee?|assistant: Ten.|\n";
    word_gives("<style styleId='A'><pPr><outlineLvl val='1'/></pPr></style><style styleId='B'><basedOn val='A'/>"
               "</style>",
               P("", T("Q: When?")) P("", T("A: At six.")) P("<pStyle val='B'/>", T("Money")) P("", T("Q: Fee?"))
               P("", T("A: Ten.")), expected);
    open_gives("", O_P("Q: When?") O_P("A: At six.") "<text:h>Money</text:h>" O_P("Q: Fee?") O_P("A: Ten."), expected);
    open_gives("", O_P("Q: When?") O_P("A: At six.<text:note><text:note-citation>1</text:note-citation>"
               "<text:note-body>" O_P("Not in May.")
               "</text:note-body></text:note>"), "user: When?|assistant: At six.[1]|\n[1] Not in May.\n");
    file_gives("a.md", "Q: When?\nA: At six.\n## Money\nQ: Fee?\nA: Ten.\n\n---\n",
               "user: When?|assistant: At six.|\n## Money\nuser: Fee?|assistant: Ten.|\n");
    file_gives("a.md", "Q: When?\nA: At six.\n\nMoney\n=====\nQ: Fee?\nA: Ten.\n",
               "user: When?|assistant: At six.|\nMoney\n=====\nuser: Fee?|assistant: Ten.|\n");
    file_gives("a.txt", "Question\u00a0:\u00a0Quand\u202f?\nRéponse\u202f: Demain.\n",
               "user: Quand\u202f?|assistant: Demain.|\n");
    // These belong to the answer.
    file_gives("a.md", "## Q: How?\nA: So.\n### Linux\n```\n# Update\n```\n# apt update\n",
               "user: How?|assistant: So.\n### Linux\n```\n# Update\n```\n# apt update|\n");
}
// clang-format on

static void spans_and_nesting_are_bounded(void **state)
{
    built[0] = 0;
    for (int i = 0; i < 100; i++) build("<tbl><tr><tc><tcPr><gridSpan val='4000000000'/></tcPr>");
    build(P("<numPr><ilvl val='99'/><numId val='1'/></numPr>", T("deep")));
    for (int i = 0; i < 100; i++) build("</tc></tr></tbl>");
    word_gives("<style styleId='S'><pPr><numPr><numId val='1'/></numPr></pPr></style>"
               "<abstractNum abstractNumId='0'><numStyleLink val='S'/></abstractNum>" LIST("1", "0", ""),
               built, "deep\n\n");
    built[0] = 0;
    build("<table><tr><td colspan=99999999999 rowspan=99999999999>a<td>b");
    for (int i = 0; i < 1000; i++) build("<tr><b>");
    file_gives("a.html", built, "a b\n\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cells_keep_their_columns),           cmocka_unit_test(hidden_text_is_left_out),
        cmocka_unit_test(numbers_stay_what_they_are),         cmocka_unit_test(pages_have_all_named_letters),
        cmocka_unit_test(only_the_pages_text_is_read),        cmocka_unit_test(lists_have_their_numbers),
        cmocka_unit_test(tables_of_questions_stand_anywhere), cmocka_unit_test(headings_end_answers),
        cmocka_unit_test(spans_and_nesting_are_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
