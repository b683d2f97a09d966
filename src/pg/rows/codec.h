/*
 * codec.h
 *	  Values and types in the messages of FETCH (core/p2p_fetch.h).
 *
 * Strings travel as their bytes, some plain types in their binary form, and all others as text. A
 * value of a domain travels as a value of its base type. Composite values, and arrays of a
 * composite type or of a domain, travel element by element. So reading a value checks no
 * constraint, and runs no user's code.
 */
#ifndef RP_ROWS_CODEC_H
#define RP_ROWS_CODEC_H

#include "postgres.h"

#include "fmgr.h"
#include "lib/stringinfo.h"

#include "p2p_fetch.h"

#include "support/compat.h"

typedef enum RpCodecForm
{
	RP_CODEC_STRING,
	RP_CODEC_BINARY,
	RP_CODEC_TEXT /* needs pinned settings */
} RpCodecForm;

typedef struct RpCodec
{
	Oid type; /* the base type */
	RpCodecForm form;
	bool has_parts; /* then the form is RP_CODEC_TEXT */
	FmgrInfo writer;
	FmgrInfo reader;
	Oid ioparam;
} RpCodec;

/* Prepare a codec, in CurrentMemoryContext. ERROR for a range that can contain a domain. */
void rp_codec_init(RpCodec *codec, Oid type);
/* Append a value. */
void rp_codec_put(RpCodec *codec, StringInfo out, Datum value, bool isnull);
/* Read a value into CurrentMemoryContext. ERROR if it is malformed. */
Datum rp_codec_get(RpCodec *codec, P2pReader *r, bool *isnull);
/* Append a text as a value. It may be NULL. */
void rp_codec_put_text(StringInfo out, const char *text);
/* Read a text that rp_codec_put_text() has written. ERROR if it is malformed, or NULL. */
char *rp_codec_get_name(P2pReader *r);
/* Append the name of the type of a codec. */
void rp_codec_put_type(const RpCodec *codec, StringInfo out);
/* Read the name of a type, and return the type; InvalidOid if there is none here. */
Oid rp_codec_get_type(P2pReader *r);
/* Raise the ERROR that a message is malformed. */
pg_noreturn void rp_codec_refuse(void);

static inline P2pBytes
rp_bytes_of(const StringInfoData *bytes)
{
	return (P2pBytes) {(const uint8 *) bytes->data, (size_t) bytes->len};
}

#endif /* RP_ROWS_CODEC_H */
