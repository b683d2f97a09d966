/*
 * locale.h
 *	  The query for the encoding and the locale of a database. The program replp2p uses it, too.
 */
#ifndef RP_QUERY_LOCALE_H
#define RP_QUERY_LOCALE_H

/*
 * Return the same rows on each supported server, one for each option of CREATE DATABASE: its name,
 * its value or NULL, and a form of the value that is equal for all of its spellings.
 *
 * The code set in the name of a locale is that of the encoding, so it is left out. But C with a
 * code set is another locale than C. The columns of pg_database differ between server versions.
 */
/* clang-format off */
#define RP_LOCALE_SQL \
	"SELECT option, value, CASE WHEN value IN ('C', 'POSIX') THEN 'C'" \
	"  WHEN value ~ '^(C|POSIX)[.]' THEN 'C.UTF-8' WHEN option = 'ICU_RULES' THEN concat(value)" \
	"  ELSE lower(translate(regexp_replace(concat(value), '[.][^@/]*(?=@|$)', ''), '_', '-')" \
	"   COLLATE \"C\") END" \
	" FROM pg_database b, to_jsonb(b) d, LATERAL (VALUES" \
	"  (1, 'ENCODING', pg_encoding_to_char(encoding)::text)," \
	"  (2, 'LOCALE_PROVIDER', CASE datlocprovider" \
	"   WHEN 'i' THEN 'icu' WHEN 'b' THEN 'builtin' ELSE 'libc' END)," \
	"  (3, 'LC_COLLATE', d->>'datcollate'), (4, 'LC_CTYPE', d->>'datctype')," \
	"  (5, 'ICU_LOCALE', CASE datlocprovider" \
	"   WHEN 'i' THEN coalesce(d->>'datlocale', d->>'daticulocale') END)," \
	"  (6, 'ICU_RULES', d->>'daticurules')," \
	"  (7, 'BUILTIN_LOCALE', CASE datlocprovider WHEN 'b' THEN d->>'datlocale' END)" \
	" ) o (place, option, value) WHERE datname = current_database() ORDER BY place"
/* clang-format on */

#endif /* RP_QUERY_LOCALE_H */
