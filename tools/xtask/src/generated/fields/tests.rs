//! Tests the page generator on a small schema.

use serde_json::json;

use super::*;

const PAGE: Page = Page {
    introduction: "# Tea\n",
    types: &[Type {
        field: "spec.first",
        name: "Hot drink",
        description: "What is poured.",
    }],
};

/// Returns an object schema with this description, whose field `size` has the maximum `most`.
fn cup(description: &str, most: i64) -> Value {
    let milk = json!({"type": "object", "description": "Milk.", "properties": {"drops": {"type": "integer"}}});
    let size = json!({"type": "integer", "maximum": most});
    json!({"type": "object", "description": description, "properties": {"milk": milk, "size": size}})
}

fn page(fields: &Value) -> Result<String> {
    let schema = json!({"properties": {
        "spec": {"description": "The order.", "properties": fields},
        "status": {"properties": {"served": {"type": "boolean"}}},
    }});
    markdown(
        &PAGE,
        &json!({"spec": {"versions": [{"schema": {"openAPIV3Schema": schema}}]}}),
    )
}

#[test]
fn all_fields_of_the_same_type_link_to_one_shared_section() {
    let mut items = cup("", 3);
    items.as_object_mut().unwrap().remove("description");
    let page = page(&json!({
        "first": cup("For you.", 3),
        "larger": cup("For me.", 5),
        "more": {"type": "array", "description": "For all.", "items": items},
    }));
    let expected = "\
# Tea

## spec

The order.

| field | type | required or default | bounds | description |
|---|---|---|---|---|
| `first` | [Hot drink](#hot-drink) |  |  | For you. |
| `larger` | [object](#speclarger) |  |  | For me. |
| `more` | list of [Hot drink](#hot-drink)s |  |  | For all. |

## Hot drink

What is poured.

| field | type | required or default | bounds | description |
|---|---|---|---|---|
| `milk` | [object](#hot-drinkmilk) |  |  | Milk. |
| `size` | integer |  | at most 3 |  |

## Hot drink.milk

Milk.

| field | type | required or default | bounds | description |
|---|---|---|---|---|
| `drops` | integer |  |  |  |

## spec.larger

For me.

| field | type | required or default | bounds | description |
|---|---|---|---|---|
| `milk` | [object](#hot-drinkmilk) |  |  | Milk. |
| `size` | integer |  | at most 5 |  |

## status

| field | type | required or default | bounds | description |
|---|---|---|---|---|
| `served` | boolean |  |  |  |
";
    assert_eq!(page.unwrap(), expected);
}

#[test]
fn page_generation_fails_on_a_missing_field_or_a_duplicate_anchor() {
    let missing = page(&json!({"other": cup("", 3)})).unwrap_err();
    assert_eq!(missing.to_string(), "there is no field spec.first");
    let twice = page(&json!({"first": cup("", 3), "larger": cup("", 4), "Larger": cup("", 5)})).unwrap_err();
    assert_eq!(twice.to_string(), "two sections have the anchor of spec.Larger");
}
