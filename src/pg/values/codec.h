/*
 * codec.h
 *	  Values and types in the messages of FETCH (core/p2p_fetch.h).
 *
 * Strings travel as their bytes, some plain types in their binary form, and all others as text. A
 * value of a domain travels as a value of its base type. Composite values, and arrays of a
 * composite type or of a domain, travel element by element. So reading a value checks no
 * constraint, and runs no user's code.
 */
#ifndef RP_VALUES_CODEC_H
#define RP_VALUES_CODEC_H

#include "postgres.h"

#include "fmgr.h"
#include "lib/stringinfo.h"

#include "server/compat_version.h"
#include "p2p_fetch.h"

/* How the values of a type are encoded in a FETCH message. */
typedef enum RpCodecForm
{
	RP_CODEC_STRING,
	RP_CODEC_BINARY,
	RP_CODEC_TEXT /* by the output function, so both nodes must use the same fixed settings */
} RpCodecForm;

/* What is needed to write and read the values of one type in FETCH messages. */
typedef struct RpCodec
{
	Oid type; /* the type, or its base type if it is a domain */
	RpCodecForm form;
	bool has_parts; /* values are sent element by element; form is then RP_CODEC_TEXT */
	FmgrInfo writer;
	FmgrInfo reader;
	Oid ioparam;
} RpCodec;

/*
 * Initialize codec for the values of type, with its allocations in CurrentMemoryContext. Raises an
 * ERROR for a range type that can contain a domain.
 */
void rp_codec_init(RpCodec *codec, Oid type);
/* Encode a value of the codec's type, and append it to out. */
void rp_codec_put(RpCodec *codec, StringInfo out, Datum value, bool isnull);
/*
 * Decode the next value of the codec's type from r, in CurrentMemoryContext. Raises an ERROR if the
 * value is malformed.
 */
Datum rp_codec_get(RpCodec *codec, P2pReader *r, bool *isnull);
/* Append a C string to out as an encoded value. If text is NULL, append an SQL NULL. */
void rp_codec_put_text(StringInfo out, const char *text);
/*
 * Read a string that rp_codec_put_text() has written, and return it palloc'd. Raises an ERROR if
 * the value is malformed or an SQL NULL.
 */
char *rp_codec_get_name(P2pReader *r);
/* Append the schema and the name of the codec's type to out. */
void rp_codec_put_type(const RpCodec *codec, StringInfo out);
/*
 * Read a type name that rp_codec_put_type() has written, and return the type's OID. Return
 * InvalidOid if this node has no such type.
 */
Oid rp_codec_get_type(P2pReader *r);
/* Raise an ERROR which says that another node has sent a malformed value. */
pg_noreturn void rp_codec_refuse(void);

/* Return the contents of a StringInfo as P2pBytes, without copying them. */
static inline P2pBytes
rp_bytes_of(const StringInfoData *bytes)
{
	return (P2pBytes) {(const uint8 *) bytes->data, (size_t) bytes->len};
}

#endif /* RP_VALUES_CODEC_H */
