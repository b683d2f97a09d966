/*
 * compat_jsonb.h
 *	  Differences between server versions: building a jsonb value.
 */
#ifndef RP_SERVER_COMPAT_JSONB_H
#define RP_SERVER_COMPAT_JSONB_H

#include "postgres.h"

#include "utils/jsonb.h"

/* State of building a jsonb value. PostgreSQL 19 has a struct for it. */
#if PG_VERSION_NUM >= 190000
typedef JsonbInState RpJsonbState;
#else
typedef JsonbParseState *RpJsonbState;
#endif

/*
 * Add a token to the jsonb value under construction, with pushJsonbValue(). After the last token,
 * the result is the complete value.
 */
static inline JsonbValue *
rp_jsonb_push(RpJsonbState *state, JsonbIteratorToken token, JsonbValue *value)
{
#if PG_VERSION_NUM >= 190000
	pushJsonbValue(state, token, value);
	return state->result;
#else
	return pushJsonbValue(state, token, value);
#endif
}

#endif /* RP_SERVER_COMPAT_JSONB_H */
