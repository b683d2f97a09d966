/*
 * assert_between.h
 *	  Assert that a number lies between two others, or equals one of them. cmocka has two sets of
 *	  names for this: version 2 deprecates the names of version 1.
 */
#ifndef ASSERT_BETWEEN_H
#define ASSERT_BETWEEN_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define assert_between(number, least, greatest) \
	assert_true((number) >= (least) && (number) <= (greatest))

#endif /* ASSERT_BETWEEN_H */
