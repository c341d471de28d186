"""Writes one test model as a GGUF file. Run it through .ci/models.

conda-forge's llama.cpp has no converter, and llama.cpp's own needs PyTorch.
This one handles only the two checkpoints named below.
"""

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import gguf
import numpy as np
import safetensors
from huggingface_hub import hf_hub_download
from numpy.typing import NDArray

CHAT = "HuggingFaceTB/SmolLM2-135M-Instruct"
EMBEDDING = "sentence-transformers/all-MiniLM-L6-v2"

Tensor = NDArray[np.float32]
Config = dict[str, Any]


def read_json(repo: str, name: str) -> Config:
    config: Config = json.loads(Path(hf_hub_download(repo, name)).read_bytes())
    return config


def read_tensors(repo: str) -> Iterator[tuple[str, Tensor]]:
    """Yields a checkpoint's floating-point tensors."""
    data = Path(hf_hub_download(repo, "model.safetensors")).read_bytes()
    for name, tensor in sorted(safetensors.deserialize(data)):
        if tensor["dtype"] == "BF16":  # the upper half of a float32; numpy lacks the type
            values = (np.frombuffer(tensor["data"], "<u2").astype(np.uint32) << 16).view(np.float32)
        elif tensor["dtype"] == "F32":
            values = np.frombuffer(tensor["data"], "<f4")
        else:
            continue
        yield name, values.reshape(tensor["shape"])


def add_shape(out: gguf.GGUFWriter, config: Config) -> None:
    out.add_context_length(config["max_position_embeddings"])
    out.add_embedding_length(config["hidden_size"])
    out.add_feed_forward_length(config["intermediate_size"])
    out.add_block_count(config["num_hidden_layers"])
    out.add_head_count(config["num_attention_heads"])


def add_tensor(out: gguf.GGUFWriter, name: str, values: Tensor) -> None:
    """Stores matrices in half precision, except those that llama.cpp adds to activations."""
    half = values.ndim == 2 and not name.startswith(("position_embd", "token_types"))
    out.add_tensor(name, values.astype(np.float16 if half else np.float32))


def gguf_name(names: gguf.TensorNameMap, name: str) -> str:
    mapped = names.get_name(name, try_suffixes=(".weight", ".bias"))
    if mapped is None:
        sys.exit(f"the tensor {name} has no GGUF name")
    return mapped


def read_vocabulary(out: gguf.GGUFWriter, tokenizer: Config) -> tuple[list[str], set[str]]:
    """Adds the token types, and returns all tokens by ID and the special ones."""
    vocabulary = tokenizer["model"]["vocab"]
    tokens = sorted(vocabulary, key=vocabulary.get)
    special = {token["content"] for token in tokenizer["added_tokens"] if token["special"]}
    out.add_token_types([gguf.TokenType.CONTROL if t in special else gguf.TokenType.NORMAL for t in tokens])
    return tokens, special


def chat(path: str) -> gguf.GGUFWriter:
    config, tokenizer = read_json(CHAT, "config.json"), read_json(CHAT, "tokenizer.json")
    out = gguf.GGUFWriter(path, "llama")
    add_shape(out, config)
    out.add_head_count_kv(config["num_key_value_heads"])
    out.add_layer_norm_rms_eps(config["rms_norm_eps"])
    out.add_rope_freq_base(config["rope_theta"])

    out.add_tokenizer_model("gpt2")
    out.add_tokenizer_pre("smollm")
    out.add_token_list(read_vocabulary(out, tokenizer)[0])
    out.add_token_merges([m if isinstance(m, str) else " ".join(m) for m in tokenizer["model"]["merges"]])
    out.add_bos_token_id(config["bos_token_id"])
    out.add_eos_token_id(config["eos_token_id"])
    out.add_add_bos_token(False)
    out.add_chat_template(read_json(CHAT, "tokenizer_config.json")["chat_template"])

    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
    head_size = config["hidden_size"] // config["num_attention_heads"]
    for name, values in read_tensors(CHAT):
        if name.endswith(("q_proj.weight", "k_proj.weight")):
            # Rotary embeddings pair row i of a head with row i + head_size/2 in the
            # checkpoint, and neighboring rows in llama.cpp.
            values = values.reshape(-1, 2, head_size // 2, values.shape[1]).swapaxes(1, 2).reshape(values.shape)
        add_tensor(out, gguf_name(names, name), values)
    return out


def embedding(path: str) -> gguf.GGUFWriter:
    config = read_json(EMBEDDING, "config.json")
    out = gguf.GGUFWriter(path, "bert")
    add_shape(out, config)
    out.add_layer_norm_eps(config["layer_norm_eps"])
    out.add_causal_attention(False)
    out.add_pooling_type(gguf.PoolingType.MEAN)

    tokens, special = read_vocabulary(out, read_json(EMBEDDING, "tokenizer.json"))
    out.add_tokenizer_model("bert")
    # WordPiece marks the continuation of a word; llama.cpp marks its start.
    out.add_token_list([t if t in special else t[2:] if t.startswith("##") else "\u2581" + t for t in tokens])
    out.add_token_type_count(config["type_vocab_size"])
    out.add_bos_token_id(tokens.index("[CLS]"))
    out.add_sep_token_id(tokens.index("[SEP]"))
    out.add_unk_token_id(tokens.index("[UNK]"))
    out.add_pad_token_id(tokens.index("[PAD]"))

    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.BERT, config["num_hidden_layers"])
    for name, values in read_tensors(EMBEDDING):
        if not name.startswith("pooler."):
            add_tensor(out, gguf_name(names, name), values)
    return out


def random(path: str) -> gguf.GGUFWriter:
    """A model that writes random words and never stops, slowly enough to be cancelled."""
    width, hidden, layers = 384, 1024, 8
    out = gguf.GGUFWriter(path, "llama")
    add_shape(out, {
        "max_position_embeddings": 8192, "hidden_size": width, "intermediate_size": hidden,
        "num_hidden_layers": layers, "num_attention_heads": 6,
    })
    out.add_layer_norm_rms_eps(1e-5)

    plain = ["bird", "flock", "sky", "wing", "nest", "song", "cloud", "tree", "wind", "dawn", "鸟", "café"]
    words = ["\u2581" + w for w in plain]
    tokens = ["<unk>", "<s>", "</s>"] + [f"<0x{b:02X}>" for b in range(256)] + words
    kind = gguf.TokenType
    out.add_tokenizer_model("llama")
    out.add_token_list(tokens)
    out.add_token_scores([0.0] * len(tokens))
    out.add_token_types([kind.UNKNOWN, kind.CONTROL, kind.CONTROL] + [kind.BYTE] * 256 + [kind.NORMAL] * len(words))
    out.add_chat_template("{% for m in messages %}{{ m.role }}: {{ m.content }}\n{% endfor %}assistant:")

    generator = np.random.default_rng(1)

    def weights(rows: int, columns: int) -> Tensor:
        return generator.normal(0, 0.01, (rows, columns)).astype(np.float32)

    # The first dimension is always large, and counts against every token but the words.
    inputs, outputs = weights(len(tokens), width), weights(len(tokens), width)
    inputs[:, 0], outputs[: -len(words), 0] = 10, -10
    ones = np.ones(width, np.float32)
    tensors = {"token_embd": inputs, "output": outputs, "output_norm": ones}
    for i in range(layers):
        tensors |= {f"blk.{i}.attn_{part}": weights(width, width) for part in ("q", "k", "v", "output")}
        tensors |= {f"blk.{i}.ffn_{part}": weights(hidden, width) for part in ("gate", "up")}
        tensors |= {f"blk.{i}.ffn_down": weights(width, hidden), f"blk.{i}.attn_norm": ones, f"blk.{i}.ffn_norm": ones}
    for name, values in tensors.items():
        add_tensor(out, name + ".weight", values)
    return out


def main() -> None:
    name, path = sys.argv[1:]
    out = {"random": random, "chat": chat, "embedding": embedding}[name](path)
    out.write_header_to_file()
    out.write_kv_data_to_file()
    out.write_tensors_to_file()
    out.close()


if __name__ == "__main__":
    main()
