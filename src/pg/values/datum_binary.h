/*
 * datum_binary.h
 *	  Reads a value from the binary format of its type.
 */
#ifndef RP_VALUES_DATUM_BINARY_H
#define RP_VALUES_DATUM_BINARY_H

#include "postgres.h"

#include "fmgr.h"
#include "lib/stringinfo.h"

#include "p2p_body.h"

/* Like ReceiveFunctionCall(), but accept each time value that the server can store. */
Datum rp_datum_receive(FmgrInfo *receive, StringInfo sent, Oid ioparam);
/* Do that for a value that was sent in binary, with the function of its base type. */
Datum rp_value_receive(const P2pValue *value, Oid type);

#endif /* RP_VALUES_DATUM_BINARY_H */
