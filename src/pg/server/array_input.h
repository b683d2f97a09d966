/*
 * array_input.h
 *	  Splits the text of an array into the texts of its elements.
 */
#ifndef RP_SERVER_ARRAY_INPUT_H
#define RP_SERVER_ARRAY_INPUT_H

#include "postgres.h"

#include "utils/array.h"

/* Read an array as text[], but with the delimiter of the type `element`. */
ArrayType *rp_array_split(Oid element, char *string);

#endif /* RP_SERVER_ARRAY_INPUT_H */
