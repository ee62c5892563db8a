#include "llm/tools/data/region.h"

#include <string.h>

static const struct region regions[] = {
    {0x09, "Worksheets", ".", ",", "yyyy-mm-dd",
     "January February March April May June July August September October November December",
     "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec", "Sunday Monday Tuesday Wednesday Thursday Friday Saturday",
     "Sun Mon Tue Wed Thu Fri Sat", "en", "dddd, mmmm d, yyyy", "h:mm:ss AM/PM", NULL},
    {0x07, "Arbeitsblätter", ",", ".", "dd.mm.yyyy",
     "Januar Februar März April Mai Juni Juli August September Oktober November Dezember",
     "Jan Feb Mrz Apr Mai Jun Jul Aug Sep Okt Nov Dez", "Sonntag Montag Dienstag Mittwoch Donnerstag Freitag Samstag",
     "So Mo Di Mi Do Fr Sa", "de", "dddd, d. mmmm yyyy", "hh:mm:ss", NULL},
    {0x0c, "Feuilles de calcul", ",", " ", "dd\\/mm\\/yyyy",
     "janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
     "janv. févr. mars avr. mai juin juil. août sept. oct. nov. déc.",
     "dimanche lundi mardi mercredi jeudi vendredi samedi", "dim. lun. mar. mer. jeu. ven. sam.", "fr",
     "dddd d mmmm yyyy", "hh:mm:ss", NULL},
    {0x0a, "Hojas de cálculo", ",", ".", "dd\\/mm\\/yyyy",
     "enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre",
     "ene feb mar abr may jun jul ago sep oct nov dic", "domingo lunes martes miércoles jueves viernes sábado",
     "dom lun mar mié jue vie sáb", "es", "dddd, d \"de\" mmmm \"de\" yyyy", "h:mm:ss", NULL},
    {0x10, "Fogli di lavoro", ",", ".", "dd\\/mm\\/yyyy",
     "gennaio febbraio marzo aprile maggio giugno luglio agosto settembre ottobre novembre dicembre",
     "gen feb mar apr mag giu lug ago set ott nov dic", "domenica lunedì martedì mercoledì giovedì venerdì sabato",
     "dom lun mar mer gio ven sab", "it", "dddd d mmmm yyyy", "hh:mm:ss", NULL},
    {0x13, "Werkbladen", ",", ".", "d-m-yyyy",
     "januari februari maart april mei juni juli augustus september oktober november december",
     "jan feb mrt apr mei jun jul aug sep okt nov dec", "zondag maandag dinsdag woensdag donderdag vrijdag zaterdag",
     "zo ma di wo do vr za", "nl", "dddd d mmmm yyyy", "hh:mm:ss", NULL},
    {0x16, "Planilhas", ",", ".", "dd\\/mm\\/yyyy",
     "janeiro fevereiro março abril maio junho julho agosto setembro outubro novembro dezembro",
     "jan fev mar abr mai jun jul ago set out nov dez",
     "domingo segunda-feira terça-feira quarta-feira quinta-feira sexta-feira sábado", "dom seg ter qua qui sex sáb",
     "pt", "dddd, d \"de\" mmmm \"de\" yyyy", "hh:mm:ss", NULL},
    {0x15, "Arkusze", ",", " ", "dd.mm.yyyy",
     "stycznia lutego marca kwietnia maja czerwca lipca sierpnia września października listopada grudnia",
     "sty lut mar kwi maj cze lip sie wrz paź lis gru", "niedziela poniedziałek wtorek środa czwartek piątek sobota",
     "niedz. pon. wt. śr. czw. pt. sob.", "pl", "dddd, d mmmm yyyy", "hh:mm:ss",
     "styczeń luty marzec kwiecień maj czerwiec lipiec sierpień wrzesień październik listopad grudzień"},
    {0x1d, "Kalkylblad", ",", " ", "yyyy-mm-dd",
     "januari februari mars april maj juni juli augusti september oktober november december",
     "jan feb mar apr maj jun jul aug sep okt nov dec", "söndag måndag tisdag onsdag torsdag fredag lördag",
     "sön mån tis ons tor fre lör", "sv", "dddd d mmmm yyyy", "hh:mm:ss", NULL},
    {0x06, "Regneark", ",", ".", "dd-mm-yyyy",
     "januar februar marts april maj juni juli august september oktober november december",
     "jan feb mar apr maj jun jul aug sep okt nov dec", "søndag mandag tirsdag onsdag torsdag fredag lørdag",
     "sø ma ti on to fr lø", "da", "d. mmmm yyyy", "hh:mm:ss", NULL},
    {0x05, "Listy", ",", " ", "dd.mm.yyyy",
     "ledna února března dubna května června července srpna září října listopadu prosince",
     "led úno bře dub kvě čvn čvc srp zář říj lis pro", "neděle pondělí úterý středa čtvrtek pátek sobota",
     "ne po út st čt pá so", "cs", "dddd d. mmmm yyyy", "h:mm:ss",
     "leden únor březen duben květen červen červenec srpen září říjen listopad prosinec"},
    {0x19, "Листы", ",", " ", "dd.mm.yyyy",
     "января февраля марта апреля мая июня июля августа сентября октября ноября декабря",
     "янв фев мар апр май июн июл авг сен окт ноя дек", "воскресенье понедельник вторник среда четверг пятница суббота",
     "Вс Пн Вт Ср Чт Пт Сб", "ru", "d mmmm yyyy г.", "h:mm:ss",
     "Январь Февраль Март Апрель Май Июнь Июль Август Сентябрь Октябрь Ноябрь Декабрь"},
    {0x14, "Regneark", ",", " ", "dd.mm.yyyy",
     "januar februar mars april mai juni juli august september oktober november desember",
     "jan feb mar apr mai jun jul aug sep okt nov des", "søndag mandag tirsdag onsdag torsdag fredag lørdag",
     "søn man tir ons tor fre lør", "nb", "dddd d. mmmm yyyy", "hh:mm:ss", NULL},
    {0x0b, "Laskentataulukot", ",", " ", "d.m.yyyy",
     "tammikuuta helmikuuta maaliskuuta huhtikuuta toukokuuta kesäkuuta heinäkuuta elokuuta syyskuuta lokakuuta "
     "marraskuuta joulukuuta",
     "tammi helmi maalis huhti touko kesä heinä elo syys loka marras joulu",
     "sunnuntai maanantai tiistai keskiviikko torstai perjantai lauantai", "su ma ti ke to pe la", "fi",
     "dddd d. mmmm yyyy", "h.mm.ss",
     "tammikuu helmikuu maaliskuu huhtikuu toukokuu kesäkuu heinäkuu elokuu syyskuu lokakuu marraskuu joulukuu"},
    {0x0e, "Munkalapok", ",", " ", "yyyy.mm.dd",
     "január február március április május június július augusztus szeptember október november december",
     "jan. febr. márc. ápr. máj. jún. júl. aug. szept. okt. nov. dec.",
     "vasárnap hétfő kedd szerda csütörtök péntek szombat", "V H K Sze Cs P Szo", "hu", "yyyy. mmmm d., dddd",
     "h:mm:ss", NULL},
    {0x1f, "Çalışma Sayfaları", ",", ".", "d.mm.yyyy",
     "Ocak Şubat Mart Nisan Mayıs Haziran Temmuz Ağustos Eylül Ekim Kasım Aralık",
     "Oca Şub Mar Nis May Haz Tem Ağu Eyl Eki Kas Ara", "Pazar Pazartesi Salı Çarşamba Perşembe Cuma Cumartesi",
     "Paz Pzt Sal Çar Per Cum Cmt", "tr", "d mmmm yyyy dddd", "hh:mm:ss", NULL},
    {0x11, "ワークシート", ".", ",", "yyyy\\/m\\/d", "1月 2月 3月 4月 5月 6月 7月 8月 9月 10月 11月 12月",
     "1月 2月 3月 4月 5月 6月 7月 8月 9月 10月 11月 12月", "日曜日 月曜日 火曜日 水曜日 木曜日 金曜日 土曜日",
     "日 月 火 水 木 金 土", "ja", "yyyy年m月d日", "h:mm:ss", NULL},
    {0x04, "工作表", ".", ",", "yyyy\\/m\\/d", "一月 二月 三月 四月 五月 六月 七月 八月 九月 十月 十一月 十二月",
     "1月 2月 3月 4月 5月 6月 7月 8月 9月 10月 11月 12月", "星期日 星期一 星期二 星期三 星期四 星期五 星期六",
     "日 一 二 三 四 五 六", "zh", "yyyy年m月d日", "h:mm:ss", NULL},
    {0x12, "워크시트", ".", ",", "yyyy-mm-dd", "1월 2월 3월 4월 5월 6월 7월 8월 9월 10월 11월 12월",
     "1월 2월 3월 4월 5월 6월 7월 8월 9월 10월 11월 12월", "일요일 월요일 화요일 수요일 목요일 금요일 토요일",
     "일 월 화 수 목 금 토", "ko", "yyyy년 m월 d일 dddd", "h:mm:ss", NULL},
};

const struct region *region_unknown(void)
{
    return &regions[0];
}

const struct region *region_of_lcid(unsigned lcid)
{
    for (size_t i = 0; i < sizeof regions / sizeof *regions; i++)
        if ((lcid & 0x3ff) == regions[i].lcid) return &regions[i];
    return NULL;
}

const struct region *region_of_tag(const char *tag)
{
    for (size_t i = 0; i < sizeof regions / sizeof *regions; i++)
        if (strncmp(tag, regions[i].tag, 2) == 0 && (tag[2] < 'a' || tag[2] > 'z')) return &regions[i];
    return NULL;
}

const struct region *region_of_sheets(struct slice word)
{
    for (size_t i = 0; i < sizeof regions / sizeof *regions; i++)
        if (word.size == strlen(regions[i].sheets) && memcmp(word.data, regions[i].sheets, word.size) == 0)
            return &regions[i];
    return NULL;
}

struct slice region_name(const char *names, unsigned n)
{
    for (; n > 0; n--) names += strcspn(names, " ") + 1;
    return (struct slice){(const uint8_t *)names, strcspn(names, " ")};
}
