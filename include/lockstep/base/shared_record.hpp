// An immutable record with a reference count. A pointer to it is half the size of a shared_ptr, and can be made from
// the record's address.
#pragma once

#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>

#include <utility>

namespace lockstep {

template <class Value>
struct counted : Value, boost::intrusive_ref_counter<counted<Value>> {
    explicit counted(Value initial) : Value(std::move(initial)) {}
};

/// Thread safety: as for shared_ptr.
template <class Value>
using shared_record = boost::intrusive_ptr<const counted<Value>>;

template <class Value>
shared_record<Value> make_record(Value value) {
    return shared_record<Value>(new counted<Value>(std::move(value)));
}

}  // namespace lockstep
