/*
 * compat_values.h
 *	  Differences between server versions: values and tuples.
 */
#ifndef RP_SERVER_COMPAT_VALUES_H
#define RP_SERVER_COMPAT_VALUES_H

#include "postgres.h"

#include "access/htup_details.h"
#include "funcapi.h"
#include "utils/regproc.h"
#if PG_VERSION_NUM >= 160000
#include "varatt.h"
#endif

/*
 * Return a column of a stored row. Use it instead of heap_getattr(). In the headers of some minor
 * versions, heap_getattr() calls heap_datum_check() for composite values. Earlier minor versions of
 * the same major do not export that function, so they could not load the library. A stored row is
 * never a composite value.
 */
static inline Datum
rp_tuple_column(HeapTuple tuple, int attnum, TupleDesc desc, bool *isnull)
{
	Assert(attnum > 0);
	if (attnum > HeapTupleHeaderGetNatts(tuple->t_data))
		return getmissingattr(desc, attnum, isnull);
	return fastgetattr(tuple, attnum, desc, isnull);
}

/*
 * Return a copy of a composite value.
 *
 * In earlier minor versions DatumGetHeapTupleHeaderCopy() is a macro. In later ones it is a
 * function of the server, which makes heap_deform_tuple() check that the value fits its type. It is
 * declared weak, so that the library also loads into a server that lacks it.
 */
#ifndef DatumGetHeapTupleHeaderCopy
#pragma weak DatumGetHeapTupleHeaderCopy
#endif

static inline HeapTupleHeader
rp_composite_copy(Datum value)
{
#ifndef DatumGetHeapTupleHeaderCopy
	if (DatumGetHeapTupleHeaderCopy != NULL)
		return DatumGetHeapTupleHeaderCopy(value);
#endif
	return (HeapTupleHeader) PG_DETOAST_DATUM_COPY(value);
}

/*
 * Return whether no stored row can have a NULL in this column (0-based). attnotnull alone does not
 * tell this from PostgreSQL 18 on: a NOT NULL constraint can be NOT VALID, and a virtual generated
 * column is stored as NULL.
 */
static inline bool
rp_column_is_never_null(TupleDesc desc, int column)
{
	Form_pg_attribute att = TupleDescAttr(desc, column);

	if (att->attisdropped || !att->attnotnull)
		return false;
#if PG_VERSION_NUM >= 180000
	return att->attgenerated != ATTRIBUTE_GENERATED_VIRTUAL &&
		   TupleDescCompactAttr(desc, column)->attnullability == ATTNULLABLE_VALID;
#else
	return true;
#endif
}

/*
 * Return whether stored rows have a value in this column (0-based), that is, whether the column is
 * neither dropped nor a virtual generated column.
 */
static inline bool
rp_column_is_stored(TupleDesc desc, int column)
{
	return !TupleDescAttr(desc, column)->attisdropped &&
		   TupleDescAttr(desc, column)->attgenerated != 'v';
}

/* Complete and bless a tuple descriptor that was built column by column, and return it. */
static inline TupleDesc
rp_tupdesc_finish(TupleDesc desc)
{
#if PG_VERSION_NUM >= 190000
	TupleDescFinalize(desc);
#endif
	return BlessTupleDesc(desc);
}

/* Split a possibly qualified SQL name into a list of String nodes. ERROR if it is malformed. */
static inline List *
rp_qualified_name(const char *name)
{
#if PG_VERSION_NUM >= 160000
	return stringToQualifiedNameList(name, NULL);
#else
	return stringToQualifiedNameList(name);
#endif
}

/* Make a range that is not empty. ERROR if its bounds are in the wrong order. */
#if PG_VERSION_NUM >= 160000
#define rp_range_make(type, lower, upper) make_range(type, lower, upper, false, NULL)
#else
#define rp_range_make(type, lower, upper) make_range(type, lower, upper, false)
#endif

/*
 * Return an ICU locale as CREATE DATABASE would store it. From PostgreSQL 16 on, that is a language
 * tag: de-u-co-phonebk for de@collation=phonebook.
 */
static inline const char *
rp_icu_locale_stored(const char *locale)
{
#if PG_VERSION_NUM >= 160000 && defined(USE_ICU)
	/* PostgreSQL's pg_locale.h declares it, but needs the headers of ICU */
	extern char *icu_language_tag(const char *loc_str, int elevel);
	const char *tag = icu_language_tag(locale, DEBUG1);

	return tag != NULL ? tag : locale;
#else
	return locale;
#endif
}

#endif /* RP_SERVER_COMPAT_VALUES_H */
